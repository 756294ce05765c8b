"""What every implementation must sign: docs/vectors/orders.json."""

import json
import re
import unittest
from pathlib import Path
from typing import Any, Dict

from quorate_light.orders import Cancel, Order, Signer

VECTORS = json.loads((Path(__file__).parents[2] / "docs/vectors/orders.json").read_text())


WIDE = {"lots", "limit_price", "expires", "nonce", "below_nonce", "sequence", "valid_until_round"}
"""Integers of more than 32 bits, which the vectors write as strings."""


def fields(values: Dict[str, Any]) -> Dict[str, Any]:
    """As Python names and has them."""
    named = {re.sub("[A-Z]", lambda found: "_" + found[0].lower(), name): value for name, value in values.items()}
    return {name: int(value) if name in WIDE else value for name, value in named.items()}


class Orders(unittest.TestCase):
    def test_orders(self) -> None:
        for vector in VECTORS["orders"]:
            with self.subTest(vector["what"]):
                signer = Signer(bytes.fromhex(vector["seed"]), vector["sub"])
                self.assertEqual((signer.owner, signer.account), (vector["owner"], vector["account"]))
                signed = signer.order(Order(**fields(vector["order"])))
                self.assertEqual((signed.id, signed.data.hex()), (vector["id"], vector["signed"]))

    def test_cancels(self) -> None:
        for vector in VECTORS["cancels"]:
            with self.subTest(vector["what"]):
                signer = Signer(bytes.fromhex(vector["seed"]), vector["sub"])
                signed = signer.cancel(Cancel(**fields(vector["cancel"])))
                self.assertEqual((signed.id, signed.data.hex()), (vector["id"], vector["signed"]))

    def test_key_stores(self) -> None:
        vector = VECTORS["keystore"]
        text = json.dumps(vector["content"])
        signer = Signer.open(text, vector["passphrase"])
        self.assertEqual(signer.owner, vector["content"]["pubkey"])
        with self.assertRaisesRegex(ValueError, "the passphrase is wrong"):
            Signer.open(text, "another")

    def test_wrong(self) -> None:
        order = fields(VECTORS["orders"][0]["order"])
        signer = Signer(bytes(32))
        wrong: Dict[str, Any] = {
            "lots": -1, "limit_price": 2**63, "nonce": 2**64, "instrument": 2**32, "venue": "00", "side": "long",
        }
        for name, value in wrong.items():
            with self.subTest(name), self.assertRaises(ValueError):
                signer.order(Order(**{**order, name: value}))
        with self.assertRaises(ValueError):
            Signer(b"short")

    def test_ambiguous(self) -> None:
        order = fields(VECTORS["orders"][0]["order"])
        for name, value in (("reduce_only", "false"), ("limit_price", False), ("limit_price", ""), ("lots", 1.5)):
            with self.subTest(name), self.assertRaisesRegex(ValueError, f"{name} must be"):
                Order(**{**order, name: value})
        with self.assertRaisesRegex(ValueError, "below_nonce must be"):
            Cancel(**{**fields(VECTORS["cancels"][0]["cancel"]), "below_nonce": True})
