"""When to repeat a request. The synchronous and the asynchronous client share this."""

from __future__ import annotations

import logging
from random import uniform
from time import monotonic

from .errors import NoAgentError, StatusError, TransportError

RETRY_TIMEOUT = 120.0
"""The default number of seconds to keep trying after the first failure."""
FIRST_CONTACT_TIMEOUT = 3.0
"""A gateway that was never reached probably has a wrong address or CA, so the client gives up sooner."""
FIRST_PAUSE, LONGEST_PAUSE = 0.1, 5.0
AGENT_TIMEOUT = 900.0
"""How many seconds the Pod of an artifact store has to start. The cluster autoscaler waits as long for a new node."""
NOTICEABLE_WAIT = 5.0


def is_retryable(error: Exception) -> bool:
    """Whether the same request may succeed later."""
    if isinstance(error, StatusError):
        return error.code == 429 or error.code >= 500
    return isinstance(error, TransportError)


class AgentWait:
    """The wait for a Pod that has access to an artifact store."""

    def __init__(self) -> None:
        self._started_at: float | None = None
        self._is_reported = False

    def continues(self, why: object) -> bool:
        """Whether to try again. It logs `why` once, if the wait is long enough to need an explanation."""
        if self._started_at is None:
            self._started_at = monotonic()
        waited = monotonic() - self._started_at
        if waited >= NOTICEABLE_WAIT and not self._is_reported:
            self._is_reported = True
            logging.getLogger("kruntimes").warning("waiting for a Pod, which takes minutes if the cluster has to add a node: %s", why)
        return waited < AGENT_TIMEOUT


class Backoff:
    """The pauses between the attempts of one request."""

    def __init__(self) -> None:
        self._first_failed_at: float | None = None
        self._pause = FIRST_PAUSE
        self._agent_wait = AgentWait()

    def pause_after(self, error: Exception, timeout: float) -> float | None:
        """Returns the seconds to wait before the next attempt, or None to give up."""
        if isinstance(error, NoAgentError) and timeout > 0:
            self._first_failed_at = None
            return (error.retry_after_seconds or 1.0) if self._agent_wait.continues(error) else None
        now = monotonic()
        if self._first_failed_at is None:
            self._first_failed_at = now
        retry_after = error.retry_after_seconds if isinstance(error, StatusError) else None
        pause = (retry_after or 0) + self._pause * uniform(0.5, 1.5)
        self._pause = min(2 * self._pause, LONGEST_PAUSE)
        return pause if is_retryable(error) and now + pause <= self._first_failed_at + timeout else None
