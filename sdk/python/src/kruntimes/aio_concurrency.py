"""Concurrency with asyncio. `sync_concurrency.py` is written by hand, and offers the same with threads."""

from __future__ import annotations

import asyncio
from asyncio import Lock as AsyncLock
from asyncio import Semaphore as AsyncSemaphore
from asyncio import sleep, to_thread
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import AbstractAsyncContextManager
from functools import wraps
from typing import Any, Generic, ParamSpec, TypeVar

import httpx
from websockets.asyncio.connection import Connection

__all__ = [
    "AsyncEvent",
    "AsyncLock",
    "AsyncQueue",
    "AsyncSemaphore",
    "AsyncSocketGuard",
    "AsyncWorker",
    "interrupt",
    "opens",
    "receive",
    "sleep",
    "to_thread",
    "uninterrupted",
]

P = ParamSpec("P")
T = TypeVar("T")
Resource = TypeVar("Resource", bound=AbstractAsyncContextManager[Any])

_running: set[asyncio.Task[Any]] = set()
"""The event loop holds only weak references to its tasks."""


class AsyncEvent(asyncio.Event):
    async def wait(self, timeout: float | None = None) -> Any:
        """Returns whether the event was set in time."""
        try:
            return self.is_set() or await _within(super().wait(), timeout)
        except TimeoutError:
            return False


class AsyncQueue(asyncio.Queue[T]):
    async def get(self, timeout: float | None = None) -> T:
        """Raises `TimeoutError` if no item arrives in time."""
        return await _within(super().get(), timeout) if self.empty() else self.get_nowait()


class AsyncWorker(Generic[T]):
    """Calls a function in the background."""

    def __init__(self, function: Callable[..., Coroutine[Any, Any, T]], *args: Any) -> None:
        self._task = asyncio.create_task(self._call(function, args))
        _running.add(self._task)
        self._task.add_done_callback(_forget)

    async def join(self) -> T:
        """Returns the function's result, or raises its error. Cancelling the caller does not cancel the worker."""
        return await asyncio.shield(self._task)

    def cancel(self) -> None:
        self._task.cancel()

    @staticmethod
    async def _call(function: Callable[..., Coroutine[Any, Any, T]], args: tuple[Any, ...]) -> T:
        return await function(*args)


def _forget(task: asyncio.Task[Any]) -> None:
    _running.discard(task)
    if not task.cancelled():
        task.exception()  # `join` reports the error, so asyncio need not log it


async def uninterrupted(function: Callable[..., Coroutine[Any, Any, T]], *args: Any) -> T:
    """Calls a function that continues in the background if the caller is cancelled."""
    return await AsyncWorker(function, *args).join()


async def receive(socket: Connection, timeout: float | None = None) -> str | bytes:
    """Returns the next message. Raises `TimeoutError` if none arrives in time."""
    return await _within(socket.recv(), timeout)


def interrupt(response: httpx.Response) -> None:
    """Wakes a worker that reads the response. Cancelling a task already does that."""


class AsyncSocketGuard:
    """Unlike a thread, a task cannot read from a closed socket, so the sockets are closed immediately."""

    async def send(self, client: httpx.AsyncClient, request: httpx.Request) -> httpx.Response:
        return await client.send(request, stream=True)

    async def close(self, close_sockets: Callable[[], Awaitable[None]]) -> None:
        await close_sockets()


async def _within(work: Awaitable[T], timeout: float | None) -> T:
    try:
        return await (work if timeout is None else asyncio.wait_for(work, timeout))
    except asyncio.TimeoutError:
        raise TimeoutError from None  # these are different classes in Python 3.10


class AsyncOpening(Coroutine[Any, Any, Resource]):
    """A coroutine that you can also use directly in `async with`."""

    def __init__(self, coroutine: Coroutine[Any, Any, Resource]) -> None:
        self._coroutine = coroutine

    def __await__(self) -> Generator[Any, None, Resource]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *args: Any) -> Any:
        return self._coroutine.throw(*args)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> Resource:
        self._resource = await self._coroutine
        await self._resource.__aenter__()
        return self._resource

    async def __aexit__(self, *details: Any) -> None:
        await self._resource.__aexit__(*details)


def opens(function: Callable[P, Coroutine[Any, Any, Resource]]) -> Callable[P, AsyncOpening[Resource]]:
    """Lets callers write `async with function()` as well as `await function()`."""

    @wraps(function)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> AsyncOpening[Resource]:
        return AsyncOpening(function(*args, **kwargs))

    return wrapper
