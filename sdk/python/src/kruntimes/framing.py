"""Frames of a streamed response, which let a function report a late failure. See docs/reference/function-behavior.md."""

from __future__ import annotations

import json
import struct
from collections.abc import Iterator

from .errors import TransportError, error_of

HEADER = "kruntimes-framing"
VERSION = "1"

_PREFIX = struct.Struct(">BI")
_DATA, _END = 0, 1


class FrameReader:
    def __init__(self) -> None:
        self._rest = b""
        self._has_ended = False

    def push(self, chunk: bytes) -> Iterator[bytes]:
        """Yields the data of the complete frames. Raises `CallError` if the function has failed."""
        self._rest += chunk
        while len(self._rest) >= _PREFIX.size:
            kind, length = _PREFIX.unpack_from(self._rest)
            end = _PREFIX.size + length
            if len(self._rest) < end:
                return
            payload, self._rest = self._rest[_PREFIX.size : end], self._rest[end:]
            if kind == _DATA:
                yield payload
            elif kind == _END:
                self._has_ended = True
                if payload:
                    status = json.loads(payload)
                    raise error_of(status["code"], status, None)

    def end(self) -> None:
        if not self._has_ended:
            raise TransportError("the response of the function ended before it was complete")
