// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.29;

import {Values} from "../Values.sol";

contract ValuesTest {
    function free(bytes memory account, uint32 asset) external pure returns (uint128) {
        return Values.free(account, asset);
    }

    function change(bytes memory receipt, bytes32 account, uint32 asset) external pure returns (int128) {
        return Values.change(receipt, account, asset);
    }
}
