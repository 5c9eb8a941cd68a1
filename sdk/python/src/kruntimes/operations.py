"""The protocol state of one session operation: the messages to send or resend, and the events received. No I/O."""

from __future__ import annotations

import json
import re
import uuid
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Literal

from .errors import OperationFailedError
from .messages import OutputMessage, ServerMessage, StartedMessage

MAX_INPUT_BYTES = 512 * 1024
"""The maximum number of input bytes in one message. Only one such message is in flight at a time."""
MAX_MESSAGE_BYTES = 1024 * 1024
"""The server responds to a larger message by closing the connection."""
ACKNOWLEDGE_BYTES = 32 * 1024
"""The server pauses a command whose output is not acknowledged. The client acknowledges after this many bytes."""
EVENT_OVERHEAD_BYTES = 128
"""The size that the server adds to the data of each event."""
MAX_UNREAD_BYTES, KEPT_UNREAD_BYTES = 192 * 1024, 128 * 1024
"""Beyond the first size, the unread output of a background command is cut to the second size."""


@dataclass(frozen=True)
class OutputPiece:
    """A chunk of a command's output."""

    stream: Literal["stdout", "stderr"]
    """The stream that the command wrote to."""
    data: bytes
    """The bytes of the chunk. A chunk can end in the middle of a line or a character."""
    after_gap: bool = False
    """Whether output before this chunk is missing, because another client read it or nobody read it in time."""


def encode(message: Mapping[str, Any], data: bytes | memoryview | None = None) -> bytes:
    head = json.dumps(message).encode()
    return head if data is None else b"".join((head, b"\n", data))


def decode(frame: str | bytes) -> tuple[ServerMessage, bytes]:
    head, _, data = (frame.encode() if isinstance(frame, str) else frame).partition(b"\n")
    return json.loads(head), data


def checked_id(id: str) -> str:
    """The server responds to a malformed ID by closing the connection, which would fail every other operation too."""
    if not isinstance(id, str) or not re.fullmatch(r"[A-Za-z0-9_.-]{1,128}", id):
        raise OperationFailedError("Invalid", f"the ID {id!r} is not valid; use 1 to 128 letters, digits, '-', '_' or '.'")
    return id


class InputState:
    """The input of an operation. The first chunk is in flight, and is resent after a reconnect."""

    def __init__(self, send: Callable[[Mapping[str, Any], memoryview], None], is_attached: bool) -> None:
        self.chunks: deque[tuple[memoryview, bool]] = deque()
        self.is_open = False
        self._send = send
        # Another client may have sent input, so an attached client asks for the offset first.
        self._offset = None if is_attached else 0

    def add(self, data: str | bytes, end: bool) -> None:
        view = memoryview(data.encode() if isinstance(data, str) else data).cast("B")
        was_idle = not self.chunks
        for start in range(0, max(len(view), int(end)), MAX_INPUT_BYTES):
            stop = start + MAX_INPUT_BYTES
            self.chunks.append((view[start:stop], end and stop >= len(view)))
        if was_idle:
            self._send_first()

    def open(self) -> None:
        if not self.is_open:
            self.is_open = True
            self._send_first()

    def on_taken(self, offset: int) -> bool:
        """Returns false if the server has lost bytes that are no longer buffered here."""
        if self._offset is None:
            self._offset = offset
        elif offset < self._offset:
            return False
        elif self.chunks and offset >= self._offset + len(self.chunks[0][0]):
            self._offset += len(self.chunks.popleft()[0])
        self._send_first()
        return True

    def _send_first(self) -> None:
        if self.is_open and self.chunks:
            data, end = (memoryview(b""), False) if self._offset is None else self.chunks[0]
            self._send({"type": "input", "offset": self._offset or 0, "end": end}, data)


class OperationState:
    """An operation's ID is its idempotency key, so the operation runs once even if it is sent on several connections.

    Without `content`, the client attaches to an existing operation.
    """

    def __init__(self, content: Mapping[str, Any] | None, id: str | None, send: Callable[[bytes], None]) -> None:
        self.id = uuid.uuid4().hex if id is None else checked_id(id)
        self.content = content
        self.input = InputState(self.send, is_attached=content is None)
        self.unread: deque[tuple[int, OutputPiece]] = deque()
        self.is_accepted = False
        self.has_started = False
        self.is_finished = False
        """Whether the server has ended the operation. After `abandon()`, the caller sees the end earlier."""
        self.result: Mapping[str, Any] | None = None
        self.error: BaseException | None = None
        self._send = send
        self._is_background = bool((content or {}).get("command", {}).get("background"))
        self._readers = 0
        self._is_cancelled = False
        self._received = 0
        self._unread_bytes = 0
        self._unacknowledged_bytes = 0
        size = len(encode({"id": self.id, **self._first_message()}))
        if size > MAX_MESSAGE_BYTES:
            advice = "write large data to a file, or pass it as input"
            raise OperationFailedError("Invalid", f"the operation has {size} bytes, and the limit is {MAX_MESSAGE_BYTES}; {advice}")

    @property
    def is_over(self) -> bool:
        return self.result is not None or self.error is not None

    def send(self, message: Mapping[str, Any], data: memoryview | None = None) -> None:
        self._send(encode({"id": self.id, **message}, data))

    def begin(self) -> None:
        """Starts the operation, or resumes it on a new connection."""
        self.input.is_open = False
        self.send(self._first_message())
        if self._is_cancelled:
            self.cancel()

    def cancel(self) -> None:
        self._is_cancelled = True
        self.send({"type": "cancel"})

    def abandon(self, error: BaseException) -> None:
        """Fails the operation for its caller immediately, and cancels it on the server."""
        if not self.is_over:
            self.error = error
            self.input.chunks.clear()
            self.cancel()
            self._acknowledge(self._received)

    def finish(self, *, result: Mapping[str, Any] | None = None, error: BaseException | None = None) -> None:
        if not self.is_over:
            self.result, self.error = result, error
        self.is_finished = True
        self.input.chunks.clear()

    def add_reader(self, count: int) -> None:
        self._readers += count
        self._discard_unread()

    def read(self) -> OutputPiece | None:
        """Removes the oldest unread chunk."""
        if not self.unread:
            return None
        seq, piece = self._pop()
        self._unacknowledged_bytes += EVENT_OVERHEAD_BYTES + len(piece.data)
        # The server also limits the number of unacknowledged events.
        if not self.is_finished and (self._unacknowledged_bytes >= ACKNOWLEDGE_BYTES or seq % 16 == 0):
            self._acknowledge(seq)
        return piece

    def on_message(self, message: ServerMessage, data: bytes) -> None:
        if message["type"] == "accepted":
            self.is_accepted = True
            self._is_background |= bool(message.get("background"))
            # A command accepts input only after it has started.
            if self._received > 0 or "command" not in (self.content or {}):
                self.input.open()
        elif message["type"] == "taken":
            if not self.input.on_taken(message["offset"]):
                self.abandon(OperationFailedError("Lost", "the operation was lost because the Pod's agent restarted"))
        elif message["type"] == "failed":
            self.finish(error=OperationFailedError(message["reason"], message["message"]))
            self._acknowledge(message["seq"])
        elif message["type"] == "completed":
            self.finish(result=message["result"])
            self._acknowledge(message["seq"])
        elif (message["type"] == "started" or message["type"] == "output") and message["seq"] > self._received:
            self._on_progress(message, data)

    def _on_progress(self, message: StartedMessage | OutputMessage, data: bytes) -> None:
        seq = message["seq"]
        after_gap, self._received = seq > self._received + 1, seq
        # The event `started` may have been discarded, so any event shows that the command runs.
        self.has_started = True
        self.input.open()
        if self.error is not None:
            self._acknowledge(seq)
        elif message["type"] == "output":
            self.unread.append((seq, OutputPiece(message["stream"], data, after_gap)))
            self._unread_bytes += EVENT_OVERHEAD_BYTES + len(data)
            self._discard_unread()

    def _discard_unread(self) -> None:
        """A background command must keep running when nobody reads its output."""
        if not self._is_background or self._readers > 0 or not self.unread or self.is_finished:
            return
        is_full = self._unread_bytes > MAX_UNREAD_BYTES
        if is_full:
            while self._unread_bytes > KEPT_UNREAD_BYTES and len(self.unread) > 1:
                self._pop()
            self.unread[0] = (self.unread[0][0], replace(self.unread[0][1], after_gap=True))
        if is_full or self._unacknowledged_bytes > 0:
            self._acknowledge(self.unread[0][0] - 1)

    def _pop(self) -> tuple[int, OutputPiece]:
        seq, piece = self.unread.popleft()
        self._unread_bytes -= EVENT_OVERHEAD_BYTES + len(piece.data)
        return seq, piece

    def _acknowledge(self, seq: int) -> None:
        self._unacknowledged_bytes = 0
        if seq > 0:
            self.send({"type": "acknowledge", "seq": seq})

    def _first_message(self) -> dict[str, Any]:
        # An abandoned operation must not start now if the server never received it.
        # A watch that a restarted agent started again would miss changes without reporting it.
        if self.content is None or self.error is not None or ("watch" in self.content and self._received > 0):
            return {"type": "attach", "after": self._received}
        return {"type": "send", "operation": self.content, "after": self._received}
