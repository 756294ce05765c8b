// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.29;

/// Reads values that `QuorateLight` returned. What was not proved may mean anything here.
library Values {
    /// What the owner of an account can spend of an asset, in atoms.
    function free(bytes memory account, uint32 asset) internal pure returns (uint128) {
        if (number(account, 0, 2) == 3) return _freeInBlocks(account, asset);
        // Version, owner and number of the account; then lanes, each with its next sequence number; then balances.
        uint256 from = 2 + 32 + 4;
        from += 4 + number(account, from, 4) * (2 + 8);
        uint256 end = from + 4 + number(account, from, 4) * (4 + 16);
        for (from += 4; from < end; from += 4 + 16) {
            if (number(account, from, 4) == asset) return uint128(number(account, from + 4, 16));
        }
        return 0;
    }

    /// The same of an account that is written in blocks.
    function _freeInBlocks(bytes memory account, uint32 asset) private pure returns (uint128) {
        // Behind the first one, which says how many follow, each is a balance, or has lanes and says in the end how many.
        uint256 end = 56 + number(account, 2, 2) * 64;
        for (uint256 from = 56; from < end; from += 64) {
            if (number(account, from, 4) == asset && number(account, from + 60, 4) == 0) {
                return uint128(number(account, from + 4, 16));
            }
        }
        return 0;
    }

    /// By how many atoms a transaction changed what an account has of an asset: 0 if it was refused, or did nothing to that. On a market,
    /// free atoms and collateral count together.
    function change(bytes memory receipt, bytes32 account, uint32 asset) internal pure returns (int128 atoms) {
        // The transaction's id, and what became of it: 1 if it was applied, 3 if on a market.
        uint256 outcome = number(receipt, 32, 1);
        if (outcome != 1 && outcome != 3) return 0;
        // Account, asset, on a market which of the two balances, and atoms.
        uint256 size = outcome == 1 ? 32 + 4 + 16 : 32 + 4 + 1 + 16;
        uint256 end = 37 + number(receipt, 33, 4) * size;
        for (uint256 from = 37; from < end; from += size) {
            if (hash(receipt, from) == account && number(receipt, from + 32, 4) == asset) {
                atoms += int128(uint128(number(receipt, from + size - 16, 16)));
            }
        }
    }

    /// 32 bytes of a value.
    function hash(bytes memory value, uint256 from) internal pure returns (bytes32 word) {
        require(from + 32 <= value.length);
        assembly ("memory-safe") {
            word := mload(add(add(value, 32), from))
        }
    }

    /// A number of some bytes of a value, the lowest first.
    function number(bytes memory value, uint256 from, uint256 size) internal pure returns (uint256 found) {
        for (uint256 i = size; i > 0; --i) found = (found << 8) | uint8(value[from + i - 1]);
    }
}
