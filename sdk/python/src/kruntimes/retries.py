"""When to repeat a request. The synchronous and the asynchronous client share this."""

from __future__ import annotations

from random import uniform
from time import monotonic

from .errors import StatusError, TransportError

RETRY_TIMEOUT = 120.0
"""The default number of seconds to keep trying after the first failure."""
FIRST_CONTACT_TIMEOUT = 3.0
"""A gateway that was never reached probably has a wrong address or CA, so the client gives up sooner."""
FIRST_PAUSE, LONGEST_PAUSE = 0.1, 5.0


def is_retryable(error: Exception) -> bool:
    """Whether the same request may succeed later."""
    if isinstance(error, StatusError):
        return error.code == 429 or error.code >= 500
    return isinstance(error, TransportError)


class Backoff:
    """The pauses between the attempts of one request."""

    def __init__(self) -> None:
        self._first_failed_at: float | None = None
        self._pause = FIRST_PAUSE

    def pause_after(self, error: Exception, timeout: float) -> float | None:
        """Returns the seconds to wait before the next attempt, or None to give up."""
        now = monotonic()
        if self._first_failed_at is None:
            self._first_failed_at = now
        retry_after = error.retry_after_seconds if isinstance(error, StatusError) else None
        pause = (retry_after or 0) + self._pause * uniform(0.5, 1.5)
        self._pause = min(2 * self._pause, LONGEST_PAUSE)
        return pause if is_retryable(error) and now + pause <= self._first_failed_at + timeout else None
