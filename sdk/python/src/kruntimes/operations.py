"""The protocol state of one session operation: the messages to send or resend, and the events received. No I/O."""

from __future__ import annotations

import json
import uuid
from collections.abc import Mapping
from typing import Any

from .errors import OperationError

PIECE = 512 * 1024
"""The maximum number of input bytes in one message. Only one such message is in flight at a time."""
MAX_MESSAGE = 1024 * 1024
"""The server answers a larger message by closing the connection."""


class Operation:
    """An operation's ID is its idempotency key, so the operation runs once even if it is sent on several
    connections.
    """

    def __init__(self, content: Mapping[str, Any], data: str | bytes | None = None, key: str | None = None) -> None:
        self.result: Mapping[str, Any] | None = None
        self.output = {"stdout": bytearray(), "stderr": bytearray()}
        self._id = key or uuid.uuid4().hex
        self._content = content
        self._data = data.encode() if isinstance(data, str) else data
        self._seq = 0
        self._taken = 0
        size = len(self.begin())
        if size > MAX_MESSAGE:
            advice = "write large data to a file, or pass it as input"
            raise OperationError("Invalid", f"the operation has {size} bytes, and the limit is {MAX_MESSAGE}; {advice}")

    def text(self, stream: str) -> str:
        """The output so far."""
        return self.output[stream].decode(errors="replace")

    def begin(self) -> bytes:
        """The first message on each connection."""
        return self._message(type="send", operation=self._content, after=self._seq)

    def cancel(self) -> bytes:
        return self._message(type="cancel")

    def take(self, frame: str | bytes) -> list[bytes]:
        """Handles a message from the server, and returns the replies to send."""
        head, _, data = (frame.encode() if isinstance(frame, str) else frame).partition(b"\n")
        event = json.loads(head)
        if event.get("id") != self._id:
            return []
        if event["type"] == "accepted":
            # A command accepts input only after it has started.
            return self._input() if self._seq > 0 or "command" not in self._content else []
        if event["type"] == "taken":
            self._taken = event["offset"]
            if self._data is not None and self._taken >= len(self._data):
                self._data = None
            return self._input()
        if event["type"] == "failed":
            raise OperationError(event["reason"], event["message"])
        if event["seq"] <= self._seq:
            return []
        self._seq = event["seq"]
        if event["type"] == "started":
            return self._input()
        if event["type"] == "output":
            self.output[event["stream"]] += data
        if event["type"] == "completed":
            self.result = event["result"]
        return [self._message(type="acknowledge", seq=self._seq)]

    def _input(self) -> list[bytes]:
        if self._data is None:
            return []
        start, end = self._taken, self._taken + PIECE
        return [self._message(type="input", offset=start, end=end >= len(self._data)) + b"\n" + self._data[start:end]]

    def _message(self, **members: Any) -> bytes:
        return json.dumps({"id": self._id, **members}).encode()
