"""What every implementation must make of payees: docs/vectors/payees.json."""

import json
import unittest
from pathlib import Path
from typing import Any, List

from quorate_light import Payee, PayeeError, read_payee
from quorate_light.orders import Signer

VECTORS = json.loads((Path(__file__).parents[2] / "docs/vectors/payees.json").read_text())


class Payees(unittest.TestCase):
    def test_payees(self) -> None:
        for vector in VECTORS["payees"]:
            with self.subTest(vector["what"]):
                self.assertEqual(read_payee(vector["text"]), Payee(vector["owner"], vector["sub"], vector["account"]))
                self.assertEqual(Signer(bytes.fromhex(VECTORS["seed"]), vector["sub"]).payee, vector["payee"])

    def test_what_is_no_payee(self) -> None:
        for vector in VECTORS["refused"]:
            with self.subTest(vector["what"]):
                with self.assertRaises(PayeeError) as refusal:
                    read_payee(vector["text"])
                self.assertEqual(refusal.exception.code, vector["code"])

    def test_half_a_character(self) -> None:
        with self.assertRaises(PayeeError) as refusal:
            read_payee(VECTORS["payees"][0]["text"][:-1] + "\ud800")
        self.assertEqual(refusal.exception.code, "checksum")

    def test_what_is_no_number_of_an_account(self) -> None:
        wrong: List[Any] = [-1, 2**32, True, "3", 0.5, None]
        for sub in wrong:
            with self.subTest(sub), self.assertRaisesRegex(ValueError, "sub must be"):
                Signer(bytes(32), sub)
