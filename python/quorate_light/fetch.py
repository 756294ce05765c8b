"""Asks validators for files. Nothing in them is checked: `LightClient.verify` does that."""

from __future__ import annotations

import struct
from errno import ECONNRESET
from http.client import HTTPException
from typing import Optional
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import HTTPRedirectHandler, build_opener

from .payee import Payee

BYTES_MAX = 16 * 1024 * 1024
"""Files are a few thousand bytes long; receipts of the largest operations have some million."""

PINNED = struct.Struct("<2sBIQ")
"""How a file begins that starts from its committee's key: version, 1, shard, epoch."""

ENTRY = struct.Struct("<213xIQ")
"""Where shard and epoch stand in what a beacon says of a shard's key."""


class FetchError(Exception):
    """A validator's refusal, or an answer that is none."""

    status: int
    """The status of HTTP: 404 if there is no such thing, 503 if there is none yet, 502 if the answer is no HTTP."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(status, message)
        self.status = status

    def __str__(self) -> str:
        return str(self.args[1])


def fetch_proof(
    url: str,
    *,
    account: Optional[str] = None,
    receipt: Optional[str] = None,
    height: Optional[int] = None,
    beacon: Optional[str] = None,
    timeout: float = 60,
) -> bytes:
    """Asks a validator's ``listen.http`` for a ``.proof`` file.

    Without `account` and `receipt` it is about the finality of `height`, or of the newest one.

    :param account: proves what this account has, at one of the last 256 heights or at the newest
    :param receipt: proves what became of this transaction
    :param beacon: ``listen.http`` of a validator of the beacon: the file then starts from the beacon's key
    :param timeout: seconds that a validator may be silent
    :raises FetchError: if a validator refuses, redirects, or answers with what is no HTTP
    :raises OSError: if it cannot be reached, or hangs up, as its listeners for gRPC do
    """
    if receipt is not None and (account is not None or height is not None):
        raise ValueError("a receipt is asked for by itself")
    if isinstance(account, Payee):
        raise TypeError("give the account's id: payee.account")
    if receipt is not None:
        path = f"receipt/{quote(receipt, safe='')}"
    elif account is not None:
        path = f"account/{quote(account, safe='')}" + ("" if height is None else f"?height={height}")
    else:
        path = "finality" + ("" if height is None else f"/{height}")
    file = _get(url, path, timeout)
    return file if beacon is None else _rebased(file, beacon, timeout)


class _NoRedirects(HTTPRedirectHandler):
    """Makes a refusal of each redirect: urllib would read its body whole, and go wherever it points."""

    def http_error_302(self, *_: object, **__: object) -> None:
        return None

    http_error_301 = http_error_303 = http_error_307 = http_error_308 = http_error_302


def _get(url: str, path: str, timeout: float) -> bytes:
    if not url.startswith(("http://", "https://")):
        raise ValueError("a validator's address begins with http:// or https://")
    try:
        return _read(url, path, timeout)
    except ConnectionResetError as error:  # A connection that is closed without an answer is an `HTTPException`, too.
        raise ConnectionResetError(ECONNRESET, f"{url} hangs up: is that `listen.http`, and not the listener for gRPC?") from error
    except HTTPException as error:
        raise FetchError(502, f"no HTTP answer from {url}: {type(error).__name__}") from error


def _read(url: str, path: str, timeout: float) -> bytes:
    try:
        with build_opener(_NoRedirects).open(f"{url.rstrip('/')}/proof/{path}", timeout=timeout) as answer:
            body: bytes = answer.read(BYTES_MAX + 1)
            status: int = answer.status
    except HTTPError as refusal:
        with refusal:
            message = refusal.read(1024).decode(errors="replace").strip()
        raise FetchError(refusal.code, message or refusal.reason) from None
    if len(body) > BYTES_MAX:
        raise FetchError(status, f"the answer of {url} is too long")
    return body


def _rebased(file: bytes, beacon: str, timeout: float) -> bytes:
    """The same file, starting from the beacon's key."""
    if len(file) < PINNED.size or file[2] != 1:
        # Where committees have keys of their own, validators know the beacon's word for them.
        return file
    version, _, shard, epoch = PINNED.unpack_from(file)
    key = _get(beacon, f"key/{shard}", timeout)
    if len(key) < ENTRY.size or ENTRY.unpack_from(key) != (shard, epoch):
        raise FetchError(503, f"the beacon names another committee of shard {shard} than that of epoch {epoch}: ask again")
    return bytes(version) + key + file[PINNED.size :]
