"""Shared state that threads or tasks wait on. The generated synchronous modules use the class without `Async`."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress


class Monitor:
    """Guards shared state. Change the state inside a `with` block, and leaving the block wakes all who wait."""

    def __init__(self) -> None:
        self._condition = threading.Condition()

    def __enter__(self) -> None:
        self._condition.acquire()

    def __exit__(self, *_: object) -> None:
        self._condition.notify_all()
        self._condition.release()

    def until(self, predicate: Callable[[], object], timeout_seconds: float | None = None) -> None:
        """Waits until the predicate is true or the time is up."""
        with self._condition:
            self._condition.wait_for(predicate, timeout_seconds)


class AsyncMonitor:
    """A `Monitor` for asyncio. It needs no lock, because its `with` blocks never await."""

    def __init__(self) -> None:
        self._waiters: dict[asyncio.Future[None], Callable[[], object]] = {}

    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> None:
        for waiter, predicate in self._waiters.items():
            if not waiter.done() and predicate():
                waiter.set_result(None)

    async def until(self, predicate: Callable[[], object], timeout_seconds: float | None = None) -> None:
        if timeout_seconds is not None:
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self.until(predicate), timeout_seconds)
            return
        while not predicate():
            waiter = asyncio.get_running_loop().create_future()
            self._waiters[waiter] = predicate
            try:
                await waiter
            finally:
                del self._waiters[waiter]
