"""Detects a dead WebSocket to a session. A load balancer can keep such a connection open."""

from __future__ import annotations

from time import monotonic
from typing import Any

from websockets.asyncio.client import ClientConnection

from .aio_concurrency import receive
from .errors import TransportError

SILENCE_SECONDS = 45.0
"""The agent sends a ping every 15 seconds. The client sends none, because its pings would wait behind a slow upload."""


class SilentConnectionError(TransportError):
    """Nothing has arrived for too long, not even a ping."""


class AsyncAgentSocket(ClientConnection):
    _heard_at = 0.0

    def process_event(self, event: Any) -> None:
        self._heard_at = monotonic()
        super().process_event(event)

    async def next_message(self) -> bytes:
        """Raises `SilentConnectionError`. Only the time in this method counts, so a slow reader is never cut off."""
        since = monotonic()
        while (left := max(since, self._heard_at) + SILENCE_SECONDS - monotonic()) > 0:
            try:
                message = await receive(self, left)
            except TimeoutError:
                # With threads, the library processes no pings while it waits to send.
                if (mutex := getattr(self, "protocol_mutex", None)) and mutex.locked():
                    since = monotonic()
            else:
                return message.encode() if isinstance(message, str) else message
        raise SilentConnectionError(f"the connection to the session was silent for {SILENCE_SECONDS:g} s")
