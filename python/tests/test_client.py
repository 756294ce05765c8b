"""Pins, asking validators, and what a caller may get wrong."""

import json
import sys
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Callable, Dict, List, Tuple, Type

from quorate_light import FetchError, Finality, LightClient, ProofError, fetch_proof, read_payee
from quorate_light.orders import Signer

VECTORS = json.loads((Path(__file__).parents[2] / "docs/vectors/light.json").read_text())


def named(what: str) -> Dict[str, Any]:
    found: Dict[str, Any] = next(file for file in VECTORS["files"] if file["what"] == what)
    return found


ALONE = named("finality under a committee's key")
BEACON = named("finality under a beacon's key")
FILE = bytes.fromhex(ALONE["file"])
REBASED = bytes.fromhex(BEACON["file"])
KEY = REBASED[2 : -(8 + 8 + 48 + 1 + 33)]
"""What a beacon answers: from the byte that says where the key comes from, up to the newest height."""


class Pins(unittest.TestCase):
    def test_text_and_parsed(self) -> None:
        for vector in (ALONE, BEACON):
            file = bytes.fromhex(vector["file"])
            for pin in (vector["pin"], json.dumps(vector["pin"]), json.dumps(vector["pin"]).encode()):
                self.assertIsInstance(LightClient.of(pin).verify(file), Finality)

    def test_any_buffer_is_a_file(self) -> None:
        file = bytes.fromhex(ALONE["file"])
        for buffer in (bytearray(file), memoryview(file)):
            self.assertIsInstance(LightClient.of(ALONE["pin"]).verify(buffer), Finality)

    def test_wrong(self) -> None:
        short = {**ALONE["pin"], "groupKey": "00"}
        with self.assertRaisesRegex(ValueError, "group_key must be 192 hexadecimal digits"):
            LightClient.of(short)
        with self.assertRaisesRegex(ValueError, "network must be 64 hexadecimal digits"):
            LightClient.beacon(network="x" * 64, group_key=BEACON["pin"]["groupKey"])
        with self.assertRaisesRegex(ValueError, "the pin has no chain"):
            LightClient.of({"groupKey": ALONE["pin"]["groupKey"]})
        with self.assertRaises(ProofError) as refused:
            LightClient.of({**ALONE["pin"], "groupKey": "c0" + 95 * "00"})
        self.assertEqual(refused.exception.code, "group-key")
        self.assertEqual(str(refused.exception), "unusable group key: the identity")
        with self.assertRaises(TypeError):
            LightClient.of(ALONE["pin"]).verify(ALONE["file"])

    def test_a_marked_text_is_the_same_pin(self) -> None:
        marked = "\ufeff" + json.dumps(ALONE["pin"])
        for pin in (marked, marked.encode()):
            self.assertIsInstance(LightClient.of(pin).verify(FILE), Finality)

    def test_slips_are_told_what_to_give(self) -> None:
        client = LightClient.of(ALONE["pin"])
        path: Any = Path("pin.json")
        payee: Any = read_payee(Signer(bytes(32)).payee)
        slips: List[Tuple[Callable[[], object], Type[Exception], str]] = [
            (lambda: LightClient.of("pin.json"), json.JSONDecodeError, "not a file's name"),
            (lambda: LightClient.of(path), TypeError, "read_text"),
            (lambda: LightClient.of({"group_key": "", "members": []}), ValueError, "is a genesis file"),
            (lambda: client.verify(path), TypeError, "read_bytes"),
            (lambda: client.verify(b'{"header": {}}'), ProofError, "looks like JSON"),
            (lambda: LightClient.of(BEACON["pin"]).verify(FILE), ProofError, "`beacon=`"),
            (lambda: fetch_proof("", account=payee), TypeError, "payee.account"),
        ]
        for slip, kind, advice in slips:
            with self.subTest(advice), self.assertRaisesRegex(kind, advice):
                slip()


class Threads(unittest.TestCase):
    def test_others_run_meanwhile(self) -> None:
        client = LightClient.of(ALONE["pin"])
        is_done = threading.Event()

        def verify() -> None:
            for _ in range(50):
                client.verify(FILE)
            is_done.set()

        # From now on nobody runs until another thread lets it.
        interval = sys.getswitchinterval()
        sys.setswitchinterval(1000)
        try:
            thread = threading.Thread(target=verify)
            thread.start()
            turns = 0
            while not is_done.is_set():
                turns += 1
                time.sleep(0.0001)
            thread.join()
        finally:
            sys.setswitchinterval(interval)
        self.assertGreater(turns, 10)


RAW = {
    "/proof/finality/2": b"HTTP/1.1 302 Found\r\nLocation: /proof/finality\r\n\r\n",
    "/proof/finality/3": b"hello\r\n",
    "/proof/finality/4": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n10\r\nab",
    "/proof/finality/5": b"HTTP/1.1 404 Not Found\r\nTransfer-Encoding: chunked\r\n\r\n10\r\nab",
    "/proof/finality/6": b"",
}
"""Answers that no validator gives."""


class Server(BaseHTTPRequestHandler):
    asked: List[str] = []

    def do_GET(self) -> None:
        self.asked.append(self.path)
        if self.path in RAW:
            self.wfile.write(RAW[self.path])
            return
        answers = {"/proof/finality": FILE, "/proof/key/7": KEY, "/proof/finality/1": bytes(17 * 1024 * 1024)}
        body = answers.get(self.path)
        self.send_response(404 if body is None else 200)
        self.end_headers()
        try:
            self.wfile.write(b"there is no such thing\n" if body is None else body)
        except ConnectionError:
            pass  # It has read enough.

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Fetching(unittest.TestCase):
    server: ThreadingHTTPServer
    url: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = ThreadingHTTPServer(("127.0.0.1", 0), Server)
        threading.Thread(target=cls.server.serve_forever).start()
        cls.url = f"http://127.0.0.1:{cls.server.server_port}/"

    @classmethod
    def tearDownClass(cls) -> None:
        cls.server.shutdown()
        cls.server.server_close()

    def test_under_either_key(self) -> None:
        self.assertIsInstance(LightClient.of(ALONE["pin"]).verify(fetch_proof(self.url)), Finality)
        rebased = fetch_proof(self.url, beacon=self.url)
        self.assertEqual(rebased, REBASED)

    def test_each_has_its_address(self) -> None:
        some = "ab" * 32
        asked: List[Dict[str, Any]] = [{"height": 12}, {"account": some}, {"account": some, "height": 7}, {"receipt": some}]
        paths = ["finality/12", f"account/{some}", f"account/{some}?height=7", f"receipt/{some}"]
        for subject, path in zip(asked, paths):
            with self.assertRaisesRegex(FetchError, "there is no such thing") as refused:
                fetch_proof(self.url, **subject)
            self.assertEqual(refused.exception.status, 404)
            self.assertEqual(Server.asked[-1], f"/proof/{path}")

    def test_redirects_are_not_followed(self) -> None:
        with self.assertRaises(FetchError) as refused:
            fetch_proof(self.url, height=2)
        self.assertEqual(refused.exception.status, 302)
        self.assertEqual(Server.asked[-1], "/proof/finality/2")

    def test_broken_answers(self) -> None:
        for height in (3, 4, 5):
            with self.subTest(height), self.assertRaisesRegex(FetchError, "no HTTP"):
                fetch_proof(self.url, height=height)
        with self.assertRaisesRegex(OSError, "listen.http"):
            fetch_proof(self.url, height=6)

    def test_wrong(self) -> None:
        with self.assertRaisesRegex(FetchError, "too long"):
            fetch_proof(self.url, height=1)
        with self.assertRaisesRegex(ValueError, "by itself"):
            fetch_proof(self.url, receipt="ab", height=1)
        with self.assertRaisesRegex(ValueError, "http"):
            fetch_proof("file:///etc")
