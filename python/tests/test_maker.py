"""The example of a market maker, on a venue that `quorate devnet` runs. QUORATE names the program."""

import os
import re
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

PROGRAM = os.environ.get("QUORATE")
EXAMPLE = Path(__file__).resolve().parents[2] / "docs/examples/maker.py"
PATIENCE = 120


@unittest.skipUnless(PROGRAM, "QUORATE names no program")
class Maker(unittest.TestCase):
    def test_it_quotes_and_what_it_trades_is_certified(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="quorate-maker-")
        self.addCleanup(folder.cleanup)
        net = Path(folder.name) / "net"
        devnet = self.start(str(PROGRAM), "devnet", "--market", "--venue", "--seconds", str(PATIENCE), "--data-dir", str(net))
        end = time.monotonic() + PATIENCE
        venue = net / "venue"
        while not (venue / "log.txt").exists() or "running" not in (venue / "log.txt").read_text():
            if devnet.poll() is not None or time.monotonic() > end:
                devnet.terminate()
                assert devnet.stdout
                self.fail(f"the venue does not run:\n{devnet.stdout.read()}")
            time.sleep(0.2)
        found = re.search('listen = "(.*)"', (venue / "venue.toml").read_text())
        assert found
        maker = self.start(sys.executable, str(EXAMPLE), str(venue / "maker.json"), str(net / "passphrase"), f"ws://{found[1]}")
        # Its output ends if it takes too long.
        watch = threading.Timer(PATIENCE, maker.kill)
        watch.start()
        self.addCleanup(watch.cancel)
        assert maker.stdout
        said = []
        for line in maker.stdout:
            said.append(line)
            if line.startswith("certified"):
                return
        self.fail("".join(said) or "it said nothing")

    def start(self, *command: str) -> "subprocess.Popen[str]":
        child = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

        def stop() -> None:
            child.terminate()
            child.communicate(timeout=PATIENCE)

        self.addCleanup(stop)
        return child
