"""Decides what `open_session` does while a new session waits for a Pod. This module performs no I/O."""

from __future__ import annotations

import hashlib
import logging
import math
import uuid
from collections.abc import Callable
from time import monotonic

from .errors import SessionEndedError, SessionOpenTimeoutError, StatusError
from .models import Task


def warn_waiting(session: Task) -> None:
    logging.getLogger("kruntimes").warning(
        "session %s is waiting (%s): %s", session.name, session.reason, session.message
    )


class Opening:
    def __init__(self, timeout: float | None, on_waiting: Callable[[Task], None]) -> None:
        if timeout is not None and not timeout > 0:
            raise ValueError(f"open_timeout is {timeout}; use a positive number, or None to wait without a limit")
        self.key = uuid.uuid4().hex
        self.name = "session-" + hashlib.sha256(self.key.encode()).hexdigest()[:20]
        """The gateway derives the session's name from the idempotency key, so the name is known even if the first request is interrupted."""
        self._timeout = timeout
        self._deadline = math.inf if timeout is None else monotonic() + timeout
        self._on_waiting = on_waiting
        self._reason: str | None = None
        self._was_seen = False

    def next_wait(self) -> str:
        """Polls are short until the reason for waiting is known, because the gateway does not end a poll when that reason appears."""
        seconds = min(1 if self._reason is None else 10, self._deadline - monotonic())
        return f"{max(1, math.ceil(seconds * 1000))}ms"

    def is_ready(self, session: Task) -> bool:
        """Raises if there is no point in waiting any longer."""
        self.name, self._was_seen = session.name, True
        if session.phase == "Ready":
            return True
        if session.done:
            raise SessionEndedError(f"session {session.name} is {session.phase}: {session.message}")
        if session.phase == "Pending" and session.reason not in (None, self._reason):
            self._reason = session.reason
            self._on_waiting(session)
        if monotonic() >= self._deadline:
            why = ": ".join(filter(None, (session.reason or session.phase, session.message)))
            message = f"session {session.name} was not ready after {self._timeout} s and was cancelled ({why})"
            raise SessionOpenTimeoutError(message, session.reason)
        return False

    def may_exist_after(self, error: BaseException) -> bool:
        """The session may exist unless the gateway rejected the first request."""
        return self._was_seen or not (isinstance(error, StatusError) and error.code < 500)
