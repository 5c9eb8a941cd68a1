"""Decides what a client does while a session waits for a Pod. This module performs no I/O."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from time import monotonic
from typing import Any

from .errors import SessionEndedError, SessionOpenTimeoutError
from .lifecycle import describe_status
from .models import Task
from .settings import Variables, env_of


def warn_waiting(session: Task) -> None:
    logging.getLogger("kruntimes").warning(
        "session %s is waiting (%s): %s", session.name, session.reason, session.message
    )


def session_spec(
    other: Mapping[str, Any], env: Variables, fields: Mapping[str, Any], settings: Mapping[str, Any]
) -> dict[str, Any]:
    """Builds the spec of a session's Run. `settings` are the fields of `mode.session`. Values that are None are omitted."""
    return {
        **other,
        **_without_none(fields),
        "env": [*other.get("env", ()), *env_of(env)],
        "mode": {"session": {**other.get("mode", {}).get("session", {}), **_without_none(settings)}},
    }


def _without_none(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


class Opening:
    def __init__(self, timeout: float | None, on_waiting: Callable[[Task], None], is_new: bool = False) -> None:
        """A session that `is_new` is cancelled after the timeout."""
        if timeout == 0:
            raise ValueError("open_timeout_seconds is 0; use a positive number, or None to wait without a limit")
        self._timeout = timeout
        self._deadline = None if timeout is None else monotonic() + timeout
        self._on_waiting = on_waiting
        self._is_new = is_new
        self._reason: str | None = None

    def remaining(self) -> float | None:
        """The seconds until the timeout."""
        return None if self._deadline is None else self._deadline - monotonic()

    def is_ready(self, session: Task) -> bool:
        """Raises if there is no point in waiting any longer."""
        if session.phase == "Ready":
            return True
        if session.phase == "Paused":
            raise SessionEndedError(f"session {session.name} is paused; resume it first")
        if session.done:
            raise SessionEndedError(describe_status(session.name, session.phase, session.reason, session.message))
        if session.phase == "Pending" and session.reason not in (None, self._reason):
            self._reason = session.reason
            self._on_waiting(session)
        return False

    def timeout_error(self, session: Task) -> SessionOpenTimeoutError:
        reason = ": ".join(filter(None, (session.reason or session.phase, session.message)))
        outcome = " and was cancelled" if self._is_new else ""
        message = f"session {session.name} was not ready after {self._timeout} s{outcome} ({reason})"
        return SessionOpenTimeoutError(message, session.reason)
