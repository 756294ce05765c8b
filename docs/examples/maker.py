"""Quotes a perpetual around its mark at a Quorate venue, anew when the mark moves or the quotes grow old.

    pip install ./python websockets     # in a clone; it takes Rust
    quorate devnet --market --venue --seconds 300 --data-dir net     # in another terminal
    python docs/examples/maker.py net/venue/maker.json net/passphrase ws://127.0.0.1:PORT     # the port stands in net/venue/venue.toml
"""

import json
import sys
import time
from decimal import Decimal
from pathlib import Path

from quorate_light.orders import Order, Signer
from websockets.exceptions import ConnectionClosed, InvalidHandshake
from websockets.sync.client import connect

INSTRUMENT = 1
LOTS = 10
SPREAD = Decimal("0.0005")  # from the mark to each quote, as a part of the price
MOVE = Decimal("0.0002")  # how far the mark may move before the quotes follow
GOOD_MS = 30_000  # an order that nobody cancels ends by itself


class Refused(Exception):
    def __init__(self, method: str, error: dict) -> None:
        super().__init__(f"{method}: {error['name']}: {error['message']}")
        self.after = error.get("after")


class Venue:
    """JSON-RPC over WebSocket: answers have the id of their call, everything else comes from a channel."""

    def __init__(self, socket, signer: Signer) -> None:
        self.socket, self.signer, self.calls, self.news = socket, signer, 0, []
        self.hello = json.loads(socket.recv())["params"]
        # An order of no lots permits nothing. With the venue's challenge as its nonce it shows whose connection this is.
        self.call("login", order=self.sign("buy", 0, 0, self.hello["challenge"]))

    def sign(self, side: str, lots: int, price: int, nonce: int) -> str:
        place = {name: self.hello[name] for name in ("chain", "shard", "venue")}
        expires = time.time_ns() // 1_000_000 + GOOD_MS
        order = Order(**place, instrument=INSTRUMENT, side=side, lots=lots, limit_price=price, fee_cap_ppm=500,
                      expires=expires, nonce=nonce)
        return self.signer.order(order).data.hex()

    def call(self, method: str, **params):
        self.calls += 1
        self.socket.send(json.dumps({"jsonrpc": "2.0", "id": self.calls, "method": method, "params": params}))
        while (message := json.loads(self.socket.recv())).get("id") != self.calls:
            self.news.append(message["params"])
        if "error" in message:
            raise Refused(method, message["error"])
        return message["result"]

    def next(self) -> tuple[str, dict]:
        """What a channel says next; nothing after a second."""
        try:
            news = self.news.pop(0) if self.news else json.loads(self.socket.recv(timeout=1))["params"]
        except TimeoutError:
            return "", {}
        return news["channel"].split(".")[0], news["data"]


class Maker:
    mark, quoted, report = Decimal(0), 0.0, 0
    settled: dict[int, int] = {}  # lots by trade

    def run(self, venue: Venue) -> None:
        account = venue.signer.account
        tick = next(Decimal(of["tick"]) for of in venue.call("instruments") if of["instrument"] == INSTRUMENT)
        venue.call("subscribe", channels=[f"ticker.{INSTRUMENT}", f"fills.{account}"])
        while fills := self.missed(venue):
            for fill in fills:
                self.hear(fill)
        self.mark = mark = Decimal(0)
        while True:
            channel, data = venue.next()
            if channel == "fills":
                self.hear(data)
            elif channel == "ticker":
                mark = Decimal(data.get("mark_price", 0) if data["state"] == "open" else 0)
            if mark and (abs(mark - self.mark) > MOVE * mark or time.monotonic() - self.quoted > GOOD_MS / 2_000):
                self.quote(venue, mark, tick)

    def missed(self, venue: Venue) -> list[dict]:
        """What was reported while nobody listened, as far as the venue remembers."""
        while True:
            try:
                return venue.call("fills", account=venue.signer.account, after=self.report)
            except Refused as refused:
                if refused.after is None:
                    raise
                print(refused, flush=True)
                self.report = refused.after

    def quote(self, venue: Venue, mark: Decimal, tick: Decimal) -> None:
        """Takes the old quotes away and puts one on each side of the mark."""
        venue.call("cancel_all", account=venue.signer.account)
        for side, away in (("buy", -SPREAD), ("sell", SPREAD)):
            price = mark * (1 + away) // tick * tick
            order = venue.sign(side, LOTS, int(price * 10**8), time.time_ns() // 1_000)
            try:
                venue.call("order", order=order, post_only=True)
            except Refused as refused:  # it would trade at once, or the line of credit is used up
                print(refused, flush=True)
        self.mark, self.quoted = mark, time.monotonic()

    def hear(self, fill: dict) -> None:
        """The venue has matched a trade, or the chain has settled it; or that is void, because the market was lost."""
        if fill["report"] <= self.report:
            return
        self.report = fill["report"]
        if fill["state"] == "certified":
            self.settled[fill["trade"]] = fill["lots"] if fill["side"] == "buy" else -fill["lots"]
        elif fill["state"] == "void":
            self.settled.pop(fill["trade"], None)
        print(f"{fill['state']:9} {fill['side']:4} {fill['lots']} at {fill['price']}, net of those heard {sum(self.settled.values())}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    keystore, passphrase, url = sys.argv[1:]
    signer, maker = Signer.open(Path(keystore).read_text(), Path(passphrase).read_text().splitlines()[0]), Maker()
    while True:
        try:
            with connect(url) as socket:
                maker.run(Venue(socket, signer))
        except (ConnectionClosed, InvalidHandshake, OSError) as error:
            print(f"no venue answers at {url} ({error}): trying again", flush=True)
            time.sleep(1)  # quotes rest until they expire, and the venue remembers what they traded
        except Refused as refused:
            sys.exit(str(refused))
        except KeyboardInterrupt:
            break
