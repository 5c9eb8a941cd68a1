"""Concurrency with threads, for the generated modules. This is the hand-written counterpart of `aio_concurrency.py`."""

from __future__ import annotations

import queue
import socket as sockets
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from threading import TIMEOUT_MAX, Event, Lock, Semaphore, Thread
from time import sleep
from typing import Any, Generic, ParamSpec, TypeVar

import httpx
from websockets.sync.connection import Connection

__all__ = ["Event", "Lock", "Queue", "Semaphore", "Worker", "interrupt", "opens", "receive", "sleep", "to_thread", "uninterrupted"]

P = ParamSpec("P")
T = TypeVar("T")


class Queue(Generic[T]):
    def __init__(self, maxsize: int = 0) -> None:
        self._items: queue.Queue[T] = queue.Queue(maxsize)
        self.put, self.put_nowait, self.empty = self._items.put, self._items.put_nowait, self._items.empty

    def get(self, timeout: float | None = None) -> T:
        """Raises `TimeoutError` if no item arrives in time."""
        try:
            return self._items.get(timeout=None if timeout is None else min(max(0, timeout), TIMEOUT_MAX))
        except queue.Empty:
            raise TimeoutError from None


class Worker(Generic[T]):
    """Calls a function in a thread that does not keep the program from exiting."""

    def __init__(self, function: Callable[..., T], *args: Any) -> None:
        self._outcome: Future[T] = Future()
        self._thread = Thread(target=self._call, args=(function, args), name="kruntimes", daemon=True)
        self._thread.start()

    def join(self) -> T:
        """Returns the function's result, or raises its error."""
        return self._outcome.result()

    def cancel(self) -> None:
        """A thread cannot be cancelled. The caller must also close what the function reads from."""

    def wait_for_exit(self, timeout: float) -> None:
        """Waits until the function has ended, or for at most `timeout` seconds."""
        self._thread.join(timeout)

    def _call(self, function: Callable[..., T], args: tuple[Any, ...]) -> None:
        try:
            self._outcome.set_result(function(*args))
        except BaseException as error:
            self._outcome.set_exception(error)


def to_thread(function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    return function(*args, **kwargs)


def uninterrupted(function: Callable[..., T], *args: Any) -> T:
    """A second Ctrl-C does interrupt the function, because the user then wants to exit at once."""
    return function(*args)


def receive(socket: Connection, timeout: float | None = None) -> str | bytes:
    """Returns the next message. Raises `TimeoutError` if none arrives in time."""
    return socket.recv(timeout)


def interrupt(response: httpx.Response) -> None:
    """Wakes a worker that reads the response. The connection must be one that is not reused."""
    with suppress(OSError):
        # `SSLSocket.shutdown` would discard the TLS state while the worker uses it.
        sockets.socket.shutdown(response.extensions["network_stream"].get_extra_info("socket"), sockets.SHUT_RDWR)


def opens(function: Callable[P, T]) -> Callable[P, T]:
    return function
