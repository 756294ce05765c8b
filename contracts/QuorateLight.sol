// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.29;

import {Bls} from "./Bls.sol";
import {Merkle} from "./Merkle.sol";
import {StateTree} from "./StateTree.sol";
import {reserveWorkspace} from "./Workspace.sol";

/// What a reader must know and takes from somebody it trusts. `evmPin` of the npm package makes it.
struct Pin {
    /// Whether the key is a beacon's, for all shards and epochs of a network.
    bool isBeacon;
    /// The id of the network, or of the one chain that the key speaks for.
    bytes32 chain;
    /// Of a chain: its number, and the first epoch that the key speaks for.
    uint32 shard;
    uint64 epoch;
    /// x and y as the precompiles want them.
    uint256[8] groupKey;
}

/// The y of the points in a file, which has only their x. `evmCall` of the npm package finds them.
struct Points {
    uint256[2] signature;
    /// Under a beacon's key: of its signature, and of the shard's key.
    uint256[2] beacon;
    uint256[4] key;
}

/// Where and when a claim holds.
struct Place {
    bytes32 chain;
    uint32 shard;
    uint64 epoch;
    uint64 height;
    /// Milliseconds since the Unix epoch: a median of what validators said.
    uint64 time;
    /// The hash of the header at that height.
    bytes32 hash;
    /// The height that the committee signed: this one, or a later one that proves it.
    uint64 newest;
}

/// Verifies `.proof` files of a Quorate network under one key. Each function takes files with one kind of claim, and returns what is
/// proved or reverts. Compare that with what you want to know: a proof about another account, or of another shard, is a good proof, too.
contract QuorateLight {
    /// The bytes are no `.proof` file of version 4, or its claim is another function's.
    error Malformed();
    /// The committee did not sign this. Whatever was changed in a file ends here, or at the beacon's signature.
    error NotSigned();
    /// The beacon does not vouch for the committee's key.
    error NotSignedByBeacon();
    /// The file starts from a beacon's key, and a committee's is pinned.
    error NeedsBeacon();
    /// The file starts from a committee's own key, and a beacon's is pinned.
    error NoRecord();
    /// The file is of another shard than the pinned key.
    error WrongShard();
    /// The file is of an epoch before the pinned key's, or its older header is of a later epoch than the signed one.
    error WrongEpoch();
    /// The height is below those that the committee's key certifies.
    error BeforeTerm();
    /// What stands in the state does not show what is claimed.
    error WrongState();

    /// What the text of a header begins with: its tag and version.
    bytes10 private constant HEADER = "header\x00\x00\x02";

    /// Parts of a header that can be proved by themselves, by their place among its eight.
    uint256 private constant STATE = 0;
    uint256 private constant RECEIPTS = 1;
    uint256 private constant HISTORY = 3;
    uint256 private constant EPOCH_RECORD = 5;

    // Where a beacon's word for a key has what: siblings of the record, the signature, the record's epoch, its origin, the number of
    // shards, and the shard's entry.
    uint256 private constant ABOVE = 24;
    uint256 private constant SIGNATURE = 120;
    uint256 private constant RECORD = 168;
    uint256 private constant ORIGIN = 176;
    uint256 private constant SHARDS = 208;
    uint256 private constant ENTRY = 212;
    // And the entry: shard, epoch and committee, then the key, its quorum, and the first height that it certifies.
    uint256 private constant KEY = 44;
    uint256 private constant FIRST = 142;
    uint256 private constant ENTRY_LENGTH = 150;

    bool private immutable IS_BEACON;
    bytes32 private immutable CHAIN;
    uint32 private immutable SHARD;
    uint64 private immutable EPOCH;
    uint256 private immutable KEY_0;
    uint256 private immutable KEY_1;
    uint256 private immutable KEY_2;
    uint256 private immutable KEY_3;
    uint256 private immutable KEY_4;
    uint256 private immutable KEY_5;
    uint256 private immutable KEY_6;
    uint256 private immutable KEY_7;

    /// Entries of the beacon's records that were verified, by their hashes.
    mapping(bytes32 => bool) private learnt;

    /// Places in the calldata.
    struct File {
        /// What is read next, and where the file ends.
        uint256 next;
        uint256 end;
        /// Shard and epoch; under a beacon's key they begin an entry of its record.
        uint256 source;
        /// Height, time and signature.
        uint256 newest;
        /// Height, epoch, time and siblings of the older header that the claim is about, or 0.
        uint256 past;
    }

    constructor(Pin memory pin) {
        reserveWorkspace();
        uint256[8] memory key = pin.groupKey;
        IS_BEACON = pin.isBeacon;
        CHAIN = pin.chain;
        SHARD = pin.shard;
        EPOCH = pin.epoch;
        (KEY_0, KEY_1, KEY_2, KEY_3) = (key[0], key[1], key[2], key[3]);
        (KEY_4, KEY_5, KEY_6, KEY_7) = (key[4], key[5], key[6], key[7]);
        Bls.requirePrecompiles();
        Bls.useKey(key[0], key[1], key[2], key[3], key[4], key[5], key[6], key[7]);
        Bls.requireKey();
    }

    /// That the height is final.
    function finality(bytes calldata proof, Points calldata points) external view returns (Place memory) {
        File memory file = _open(proof, 1);
        return _verify(file, points, _hash(file));
    }

    /// What an account has after the height, in its canonical encoding.
    function account(bytes calldata proof, Points calldata points)
        external
        view
        returns (Place memory place, bytes32 id, bytes calldata value)
    {
        File memory file = _open(proof, 2);
        value = _sized(file);
        // Where the owner's key and the number among its accounts stand depends on the version.
        uint256 from = _offset(value);
        id = uint8(_load(from)[0]) == 3
            ? StateTree.accountOf(_load(from + 24), bytes4(_load(from + 4)))
            : StateTree.accountOf(_load(from + 2), bytes4(_load(from + 34)));
        place = _verify(file, points, _present(file, StateTree.placeOf(0x01, id, 32), value));
    }

    /// That there is no such account after the height. On the chain of a market this says nothing: accounts stand elsewhere there.
    function noAccount(bytes calldata proof, Points calldata points)
        external
        view
        returns (Place memory place, bytes32 id)
    {
        File memory file = _open(proof, 3);
        id = _hash(file);
        bytes32 spot = StateTree.placeOf(0x01, id, 32);
        bool isOther = _flag(file);
        bytes32 other;
        uint256 end;
        if (isOther) {
            other = _hash(file);
            end = StateTree.leaf(other, _hash(file));
        }
        (uint256 siblings, uint256 count) = _siblings(file, 256);
        // The other leaf stands on the path, and not at its end.
        if (isOther && (other == spot || (count > 0 && uint256(other ^ spot) >> (256 - count) != 0))) revert WrongState();
        place = _verify(file, points, _content(file, STATE, StateTree.root(spot, end, siblings, count)));
    }

    /// An asset's decimals (1 byte), supply and fees (16 each, the lowest first) after the height.
    function asset(bytes calldata proof, Points calldata points)
        external
        view
        returns (Place memory place, uint32 id, bytes calldata value)
    {
        File memory file = _open(proof, 4);
        bytes32 name = _load(file.next);
        id = uint32(_number(file, 4));
        value = _sized(file);
        place = _verify(file, points, _present(file, StateTree.placeOf(0x02, name, 4), value));
    }

    /// What became of a transaction at the height, in the receipt's canonical encoding, which begins with the transaction's id.
    function receipt(bytes calldata proof, Points calldata points)
        external
        view
        returns (Place memory place, bytes calldata value)
    {
        File memory file = _open(proof, 5);
        value = _sized(file);
        (uint256 siblings, uint256 count) = _siblings(file, 64);
        uint256 sides = _number(file, 8);
        if (sides >> count != 0) revert Malformed();
        bytes32 root = Merkle.climb(Merkle.leaf(_offset(value), value.length), siblings, count, sides);
        place = _verify(file, points, _content(file, RECEIPTS, root));
    }

    /// What a market keeps under a key after the height.
    function entry(bytes calldata proof, Points calldata points)
        external
        view
        returns (Place memory place, bytes calldata key, bytes calldata value)
    {
        File memory file = _open(proof, 6);
        key = _sized(file);
        // What has a lower number is no market's.
        if (key.length == 0 || uint8(key[0]) < 16) revert Malformed();
        value = _sized(file);
        place = _verify(file, points, _present(file, StateTree.placeOf(_offset(key), key.length), value));
    }

    /// Remembers the shard's key in a file that starts from the beacon's: further files with it take one pairing less. Anybody may call
    /// this, once for each term of a shard.
    function learn(bytes calldata proof, Points calldata points) external {
        if (!IS_BEACON) revert NoRecord();
        learnt[_vouched(_start(proof), points)] = true;
    }

    /// Whether the shard's key in a file was learnt.
    function knows(bytes calldata proof) external view returns (bool) {
        return learnt[Merkle.leaf(_start(proof).source, ENTRY_LENGTH)];
    }

    /// Reads up to the newest header.
    function _start(bytes calldata proof) private view returns (File memory file) {
        unchecked {
            reserveWorkspace();
            file.next = _offset(proof);
            file.end = file.next + proof.length;
            if (_number(file, 2) != 4) revert Malformed();
            uint256 kind = _number(file, 1);
            file.source = file.next;
            if (kind == 1) {
                if (IS_BEACON) revert NoRecord();
                file.next += 12;
            } else if (kind == 2) {
                if (!IS_BEACON) revert NeedsBeacon();
                file.source += ENTRY;
                (uint256 count,) = _shardPath(file.source);
                file.next = file.source + ENTRY_LENGTH + 32 * count;
            } else {
                revert Malformed();
            }
            if (file.next > file.end) revert Malformed();
        }
    }

    /// Reads up to the claim, which must be of this kind.
    function _open(bytes calldata proof, uint256 claim) private view returns (File memory file) {
        unchecked {
            file = _start(proof);
            file.newest = file.next;
            file.next += 8 + 8 + 48;
            if (_flag(file)) {
                file.past = file.next;
                (uint256 count,) = _pastPath(file);
                file.next += 8 + 8 + 8 + 32 * count + 96;
            }
            if (_number(file, 1) != claim) revert Malformed();
        }
    }

    /// The siblings of a shard's entry in the record.
    function _shardPath(uint256 source) private pure returns (uint256 count, uint256 sides) {
        unchecked {
            uint256 shard = _numberAt(source, 4);
            uint256 shards = _numberAt(source - ENTRY + SHARDS, 4);
            if (shard == 0 || shard > shards || shards > 256) revert Malformed();
            return Merkle.path(shard - 1, shards);
        }
    }

    /// The siblings of an older header's hash.
    function _pastPath(File memory file) private pure returns (uint256 count, uint256 sides) {
        unchecked {
            uint256 height = _numberAt(file.past, 8);
            uint256 newest = _numberAt(file.newest, 8);
            if (height >= newest) revert Malformed();
            return Merkle.path(height, newest);
        }
    }

    /// Checks that a header with this content was signed, or a newer one that proves it.
    function _verify(File memory file, Points calldata points, bytes32 content) private view returns (Place memory place) {
        unchecked {
            if (file.next != file.end) revert Malformed();
            place.shard = uint32(_numberAt(file.source, 4));
            place.epoch = uint64(_numberAt(file.source + 4, 8));
            place.newest = uint64(_numberAt(file.newest, 8));
            if (IS_BEACON) {
                _vouched(file, points);
                if (place.newest < _numberAt(file.source + FIRST, 8)) revert BeforeTerm();
                place.chain = _chainOf(bytes4(_load(file.source)));
            } else {
                if (place.shard != SHARD) revert WrongShard();
                if (place.epoch < EPOCH) revert WrongEpoch();
                place.chain = CHAIN;
            }

            uint256 epoch = file.source + 4;
            uint256 height = file.newest;
            uint256 time = file.newest + 8;
            if (file.past != 0) {
                (epoch, height, time) = (file.past + 8, file.past, file.past + 16);
                place.epoch = uint64(_numberAt(epoch, 8));
            }
            place.height = uint64(_numberAt(height, 8));
            place.time = uint64(_numberAt(time, 8));
            place.hash = _header(place.chain, file.source, epoch, height, time, content);
            bytes32 signed = place.hash;
            if (file.past != 0) {
                (uint256 count, uint256 sides) = _pastPath(file);
                bytes32 root = Merkle.climb(Merkle.leaf(signed), file.past + 24, count, sides);
                root = sha256(abi.encodePacked(bytes8("mmr-root"), bytes8(_load(file.newest)), root));
                content = Merkle.climb(Merkle.leaf(root), file.past + 24 + 32 * count, 3, HISTORY);
                signed = _header(place.chain, file.source, file.source + 4, file.newest, file.newest + 8, content);
            }

            if (IS_BEACON) Bls.useKey(file.source + KEY, points.key);
            else _usePinnedKey();
            if (!Bls.isSigned(signed, file.newest + 16, points.signature)) revert NotSigned();
            // Else the key of a term that has ended could speak for later ones.
            if (file.past != 0 && place.epoch > _numberAt(file.source + 4, 8)) revert WrongEpoch();
        }
    }

    /// Checks that the pinned beacon vouches for the shard's key in a file, unless that was learnt.
    function _vouched(File memory file, Points calldata points) private view returns (bytes32 named) {
        unchecked {
            named = Merkle.leaf(file.source, ENTRY_LENGTH);
            if (learnt[named]) return named;
            uint256 said = file.source - ENTRY;
            (uint256 count, uint256 sides) = _shardPath(file.source);
            bytes32 root = Merkle.climb(named, file.source + ENTRY_LENGTH, count, sides);
            bytes32 record = sha256(
                abi.encodePacked(
                    bytes8("ep-rec"),
                    bytes2(0x0100),
                    CHAIN,
                    bytes8(_load(said + RECORD)),
                    bytes4(_load(said + SHARDS)),
                    root,
                    _load(said + ORIGIN)
                )
            );
            bytes32 content = Merkle.climb(Merkle.leaf(record), said + ABOVE, 3, EPOCH_RECORD);
            bytes32 hash = sha256(
                abi.encodePacked(HEADER, _chainOf(0), bytes4(0), bytes24(_load(said)), content)
            );
            _usePinnedKey();
            if (!Bls.isSigned(hash, said + SIGNATURE, points.beacon)) revert NotSignedByBeacon();
        }
    }

    /// The hash of a header, whose fields stand in the calldata.
    function _header(bytes32 chain, uint256 shard, uint256 epoch, uint256 height, uint256 time, bytes32 content)
        private
        pure
        returns (bytes32)
    {
        return sha256(
            abi.encodePacked(
                HEADER,
                chain,
                bytes4(_load(shard)),
                bytes8(_load(epoch)),
                bytes8(_load(height)),
                bytes8(_load(time)),
                content
            )
        );
    }

    /// The id of a shard's chain in the pinned network.
    function _chainOf(bytes4 shard) private view returns (bytes32) {
        return sha256(abi.encodePacked(bytes8("shrd-chn"), CHAIN, shard));
    }

    function _usePinnedKey() private view {
        Bls.useKey(KEY_0, KEY_1, KEY_2, KEY_3, KEY_4, KEY_5, KEY_6, KEY_7);
    }

    /// The content of a header in whose state this value stands at this place.
    function _present(File memory file, bytes32 spot, bytes calldata value) private view returns (bytes32) {
        (uint256 siblings, uint256 count) = _siblings(file, 256);
        return _content(file, STATE, StateTree.root(spot, StateTree.leaf(spot, value), siblings, count));
    }

    /// The content of a header that has this value as one of its parts.
    function _content(File memory file, uint256 part, bytes32 value) private view returns (bytes32 content) {
        unchecked {
            content = Merkle.climb(Merkle.leaf(value), file.next, 3, part);
            file.next += 96;
        }
    }

    /// Where a counted list of hashes is.
    function _siblings(File memory file, uint256 limit) private pure returns (uint256 from, uint256 count) {
        unchecked {
            count = _number(file, 4);
            if (count > limit) revert Malformed();
            from = file.next;
            file.next += 32 * count;
        }
    }

    /// Bytes with their length in front.
    function _sized(File memory file) private pure returns (bytes calldata value) {
        unchecked {
            uint256 length = _number(file, 4);
            uint256 from = file.next;
            file.next += length;
            if (file.next > file.end) revert Malformed();
            assembly ("memory-safe") {
                value.offset := from
                value.length := length
            }
        }
    }

    function _hash(File memory file) private pure returns (bytes32 hash) {
        unchecked {
            hash = _load(file.next);
            file.next += 32;
        }
    }

    function _flag(File memory file) private pure returns (bool) {
        uint256 flag = _number(file, 1);
        if (flag > 1) revert Malformed();
        return flag == 1;
    }

    function _number(File memory file, uint256 size) private pure returns (uint256 number) {
        unchecked {
            number = _numberAt(file.next, size);
            file.next += size;
        }
    }

    /// A number of at most eight bytes, the lowest first.
    function _numberAt(uint256 from, uint256 size) private pure returns (uint256 number) {
        unchecked {
            number = uint64(bytes8(_load(from)));
            number = ((number & 0x00ff00ff00ff00ff) << 8) | ((number >> 8) & 0x00ff00ff00ff00ff);
            number = ((number & 0x0000ffff0000ffff) << 16) | ((number >> 16) & 0x0000ffff0000ffff);
            number = ((number & 0xffffffff) << 32) | (number >> 32);
            return number & ((1 << (8 * size)) - 1);
        }
    }

    /// What stands there in the calldata. Whoever reads on must check that the file had so much.
    function _load(uint256 from) private pure returns (bytes32 word) {
        assembly ("memory-safe") {
            word := calldataload(from)
        }
    }

    function _offset(bytes calldata slice) private pure returns (uint256 from) {
        assembly ("memory-safe") {
            from := slice.offset
        }
    }
}
