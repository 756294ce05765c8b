// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.29;

import {Place, Points, QuorateLight} from "./QuorateLight.sol";
import {Values} from "./Values.sol";

/// What the vault asks of a token: ERC-20.
interface Token {
    function balanceOf(address holder) external view returns (uint256);
    function transfer(address to, uint256 amount) external returns (bool);
    function transferFrom(address from, address to, uint256 amount) external returns (bool);
}

/// Holds tokens for a market on a Quorate chain. Whoever pays in gets a free balance there; whoever withdraws there is paid here.
/// Both are proved: the deposits by Ethereum's validators, the withdrawals by the market's.
///
/// UNAUDITED. Nobody but the authors has looked for faults, so it takes no more of a token than its cap.
contract QuorateVault {
    /// A hash of each deposit, by number. The market's chain reads them out of this contract's first place of storage: nothing may
    /// stand before it.
    bytes32[] private deposits;

    /// Verifies what the market's chain says. Set once, by who has deployed the vault: the chain's genesis names the vault, so that it
    /// must be there first.
    QuorateLight public light;
    /// `quorate ethereum` reads it out of the third place of storage.
    bytes32 public chain;

    uint128 private constant CAP_MAX = 1 << 91;

    /// The key under which a market keeps its vault.
    bytes1 private constant VAULT_KEY = 0x1b;

    address private immutable founder;

    struct Asset {
        Token token;
        /// Most atoms of it that are held.
        uint128 cap;
    }

    /// Tokens by the market's numbers for them. `quorate ethereum withdraw` reads them out of the fourth place of storage.
    mapping(uint32 asset => Asset) public assets;

    /// Whether a withdrawal was paid. `quorate ethereum withdraw` reads it out of the fifth place of storage.
    mapping(uint64 number => bool) public paid;

    /// Somebody paid in.
    event Deposited(uint64 indexed number, bytes32 owner, uint32 sub, uint32 asset, uint128 amount);

    /// A withdrawal was paid.
    event Paid(uint64 indexed number, address indexed to, uint32 asset, uint128 amount);

    /// The vault has no market yet.
    error NotOpen();
    /// The vault is open already, or somebody else has deployed it.
    error NotFounding();
    /// The proof is good, and of another chain.
    error OtherChain(bytes32 chain);
    /// The proof is good, and does not say which vault the market has.
    error NoVault();
    /// The market has another vault: nothing would credit what is paid in here.
    error OtherVault(address vault);
    /// No key is all zeros.
    error NoOwner();
    /// The market has no such asset here.
    error UnknownAsset(uint32 asset);
    /// The vault would hold more than it may.
    error AboveCap(uint128 cap);
    /// The token did not move what it should.
    error TokenFailed();
    /// The receipt is of no withdrawal to Ethereum.
    error NoWithdrawal();
    /// The withdrawal was paid before.
    error PaidBefore(uint64 number);

    constructor() {
        founder = msg.sender;
    }

    /// Until it is open, who has deployed the vault may change it, and nobody else ever.
    modifier founding() {
        if (msg.sender != founder || address(light) != address(0)) revert NotFounding();
        _;
    }

    /// Takes a token from now on, as this asset of the market's genesis, with the same decimals. A deposit of an asset that the market
    /// does not have is credited to nobody. So would be what a market has no room for: the cap is half of that at most.
    function list(uint32 asset, Token token, uint128 cap) external founding {
        if (cap > CAP_MAX) revert AboveCap(CAP_MAX);
        assets[asset] = Asset(token, cap);
    }

    /// Opens the vault for the market on a chain. A file of `quorate proof get vault` shows that `light_` verifies what that chain says,
    /// or the vault would take money and never pay; and that the market names this vault, or two would pay each withdrawal.
    function open(QuorateLight light_, bytes32 chain_, bytes calldata proof, Points calldata points) external founding {
        (Place memory place, bytes memory key, bytes memory value) = light_.entry(proof, points);
        if (place.chain != chain_) revert OtherChain(place.chain);
        // Behind its version the entry begins with the address.
        if (key.length != 1 || key[0] != VAULT_KEY || Values.number(value, 0, 2) != 1) revert NoVault();
        address named = address(bytes20(Values.hash(value, 2)));
        if (named != address(this)) revert OtherVault(named);
        (light, chain) = (light_, chain_);
    }

    /// How many deposits there were.
    function count() external view returns (uint64) {
        return uint64(deposits.length);
    }

    /// Pays in for an account of the market: `owner` is the Ed25519 key that owns it, `sub` its number among that key's accounts.
    function deposit(bytes32 owner, uint32 sub, uint32 asset, uint128 amount) external returns (uint64 number) {
        if (address(light) == address(0)) revert NotOpen();
        if (owner == 0) revert NoOwner();
        Asset memory held = assets[asset];
        if (address(held.token) == address(0)) revert UnknownAsset(asset);
        uint256 before = held.token.balanceOf(address(this));
        if (before + amount > held.cap) revert AboveCap(held.cap);
        move(held.token, abi.encodeCall(Token.transferFrom, (msg.sender, address(this), amount)));
        // Also where a token takes a fee, or calls back.
        if (held.token.balanceOf(address(this)) != before + amount) revert TokenFailed();
        number = uint64(deposits.length);
        deposits.push(keccak256(abi.encodePacked(owner, sub, asset, amount)));
        emit Deposited(number, owner, sub, asset, amount);
    }

    /// Pays a withdrawal that a `.proof` file of its receipt proves: anybody may hand it in, and the money goes to whom it names.
    function withdraw(bytes calldata proof, Points calldata points) external {
        if (address(light) == address(0)) revert NotOpen();
        (Place memory place, bytes memory receipt) = light.receipt(proof, points);
        // A beacon's key speaks for every shard.
        if (place.chain != chain) revert OtherChain(place.chain);
        (uint64 number, uint32 asset, uint128 amount, address to) = withdrawal(receipt);
        if (paid[number]) revert PaidBefore(number);
        paid[number] = true;
        Token token = assets[asset].token;
        if (address(token) == address(0)) revert UnknownAsset(asset);
        move(token, abi.encodeCall(Token.transfer, (to, amount)));
        emit Paid(number, to, asset, amount);
    }

    /// What a receipt says of a withdrawal: of an operation that was applied (3), changes of balances with 53 bytes each, then events. A
    /// withdrawal's own (3) is the first.
    function withdrawal(bytes memory receipt)
        private
        pure
        returns (uint64 number, uint32 asset, uint128 amount, address to)
    {
        if (Values.number(receipt, 32, 1) != 3) revert NoWithdrawal();
        uint256 from = 37 + 53 * Values.number(receipt, 33, 4);
        if (Values.number(receipt, from, 4) == 0 || Values.number(receipt, from + 4, 1) != 3) revert NoWithdrawal();
        number = uint64(Values.number(receipt, from + 5, 8));
        asset = uint32(Values.number(receipt, from + 45, 4));
        amount = uint128(Values.number(receipt, from + 49, 16));
        uint256 destination = uint256(Values.hash(receipt, from + 65));
        // An address stands behind zeros. Others are somebody else's to pay.
        if (destination >> 160 != 0) revert NoWithdrawal();
        to = address(uint160(destination));
    }

    /// Calls a token that may answer nothing, as some do.
    function move(Token token, bytes memory call) private {
        (bool done, bytes memory answer) = address(token).call(call);
        if (!done || (answer.length > 0 && !abi.decode(answer, (bool)))) revert TokenFailed();
        if (answer.length == 0 && address(token).code.length == 0) revert TokenFailed();
    }
}
