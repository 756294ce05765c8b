"""Verifies files under one pinned key."""

from __future__ import annotations

import json
from os import PathLike
from typing import Any, Mapping, Union

from ._native import Key
from .claim import Proved
from .error import ProofError


class LightClient:
    """Verifies ``.proof`` files under one pinned key.

    The key comes from somebody you trust, never from the server that is asked. A client keeps no state but what it
    verified last, and needs no network. Threads can share one, and run at the same time.
    """

    def __init__(self, key: Key) -> None:
        """Use `of`, `beacon` or `chain`."""
        self._key = key

    @classmethod
    def beacon(cls, *, network: str, group_key: str) -> LightClient:
        """Trusts a beacon's key, and with it all shards and epochs of its network.

        :param network: the network's id, 64 hexadecimal digits
        :param group_key: 192 hexadecimal digits
        :raises ProofError: with the code ``group-key`` if that is no usable key
        """
        return cls(Key.beacon(network, group_key))

    @classmethod
    def chain(cls, *, chain: str, shard: int, epoch: int, group_key: str) -> LightClient:
        """Trusts the key of one chain that no beacon speaks for.

        :param chain: the chain's id, 64 hexadecimal digits
        :param epoch: the first epoch that the key speaks for
        :param group_key: 192 hexadecimal digits
        :raises ProofError: with the code ``group-key`` if that is no usable key
        """
        return cls(Key.chain(chain, shard, epoch, group_key))

    @classmethod
    def of(cls, pin: Union[str, bytes, Mapping[str, Any]]) -> LightClient:
        """Trusts whichever key ``quorate genesis show --pin`` printed: its text, or what `json.loads` makes of that.

        :raises ValueError: if that is no pin
        :raises ProofError: with the code ``group-key`` if the key in it is not usable
        """
        if isinstance(pin, (str, bytes)):
            pin = _parsed(pin)
        if isinstance(pin, PathLike):
            raise TypeError("give the pin's text, not its path: path.read_text()")
        if "group_key" in pin and "members" in pin:
            raise ValueError("this is a genesis file: `quorate genesis show --pin FILE` prints its pin")
        try:
            if "network" in pin:
                return cls.beacon(network=pin["network"], group_key=pin["groupKey"])
            return cls.chain(chain=pin["chain"], shard=pin["shard"], epoch=pin["epoch"], group_key=pin["groupKey"])
        except KeyError as missing:
            raise ValueError(f"the pin has no {missing.args[0]}") from None

    def verify(self, file: Union[bytes, bytearray, memoryview]) -> Proved:
        """Checks a whole ``.proof`` file and says what it proves.

        :raises ProofError: if it proves nothing
        """
        if isinstance(file, (str, PathLike)):
            raise TypeError("give the file's bytes, not its name or text: Path(name).read_bytes()")
        content = bytes(memoryview(file))
        try:
            return self._key.verify(content)
        except ProofError as error:
            if error.code == "no-record":
                raise ProofError(error.code, f"{error}: `beacon=` of fetch_proof, `--beacon` of `quorate proof get`") from None
            if error.code == "malformed" and content.lstrip().startswith(b"{"):
                raise ProofError(error.code, "this looks like JSON: a proof is what `quorate proof get` writes to --out") from None
            raise


def _parsed(text: Union[str, bytes]) -> Any:
    """JSON, also behind a byte-order mark: `json` takes that in bytes alone."""
    try:
        return json.loads(text.removeprefix("\ufeff") if isinstance(text, str) else text)
    except json.JSONDecodeError as error:
        why = f"{error.msg} (a pin is the text that `quorate genesis show --pin` prints, not a file's name)"
        raise json.JSONDecodeError(why, error.doc, error.pos) from None
