"""Decides what `open_session` does while a new session waits for a Pod. This module performs no I/O."""

from __future__ import annotations

import logging
import uuid
from collections.abc import Callable
from time import monotonic

from .errors import SessionEndedError, SessionOpenTimeoutError, StatusError
from .models import Task
from .runs import name_for_key


def warn_waiting(session: Task) -> None:
    logging.getLogger("kruntimes").warning(
        "session %s is waiting (%s): %s", session.name, session.reason, session.message
    )


class Opening:
    def __init__(self, timeout: float | None, on_waiting: Callable[[Task], None]) -> None:
        if timeout is not None and not timeout > 0:
            raise ValueError(f"open_timeout is {timeout}; use a positive number, or None to wait without a limit")
        self.key = uuid.uuid4().hex
        self.name = name_for_key("session", self.key)
        """The name follows from the idempotency key, so it is known even if the first request is interrupted."""
        self._timeout = timeout
        self._deadline = None if timeout is None else monotonic() + timeout
        self._on_waiting = on_waiting
        self._reason: str | None = None
        self.was_seen = False

    def remaining(self) -> float | None:
        """The seconds until the timeout."""
        return None if self._deadline is None else self._deadline - monotonic()

    def is_ready(self, session: Task) -> bool:
        """Raises if there is no point in waiting any longer."""
        self.name, self.was_seen = session.name, True
        if session.phase == "Ready":
            return True
        if session.done:
            raise SessionEndedError(f"session {session.name} is {session.phase}: {session.message}")
        if session.phase == "Pending" and session.reason not in (None, self._reason):
            self._reason = session.reason
            self._on_waiting(session)
        return False

    def timeout_error(self, session: Task) -> SessionOpenTimeoutError:
        why = ": ".join(filter(None, (session.reason or session.phase, session.message)))
        message = f"session {session.name} was not ready after {self._timeout} s and was cancelled ({why})"
        return SessionOpenTimeoutError(message, session.reason)

    def may_exist_after(self, error: BaseException) -> bool:
        """The session may exist unless the server rejected the first request."""
        return self.was_seen or not (isinstance(error, StatusError) and error.code < 500)
