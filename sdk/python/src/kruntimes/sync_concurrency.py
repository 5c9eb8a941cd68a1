"""Concurrency with threads, for the generated modules. This is the hand-written counterpart of `aio_concurrency.py`."""

from __future__ import annotations

import queue
import socket as sockets
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from threading import TIMEOUT_MAX, Event, Lock, RLock, Semaphore, Thread
from time import sleep
from typing import Any, Generic, ParamSpec, TypeVar

import httpx
from websockets.sync.connection import Connection

__all__ = [
    "Event",
    "Lock",
    "Queue",
    "Semaphore",
    "SocketGuard",
    "Worker",
    "interrupt",
    "opens",
    "receive",
    "sleep",
    "to_thread",
    "uninterrupted",
]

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
        Thread(target=self._call, args=(function, args), name="kruntimes", daemon=True).start()

    def join(self) -> T:
        """Returns the function's result, or raises its error."""
        return self._outcome.result()

    def cancel(self) -> None:
        """A thread cannot be cancelled. The caller must also interrupt what the function reads from."""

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


class SocketGuard:
    """Keeps sockets open while a thread sends a request or reads a chunk of a response.

    OpenSSL keeps the descriptor of a closed socket, so a late read would take bytes from the next file that is opened.
    """

    def __init__(self) -> None:
        self._lock = RLock()  # a signal handler may close the client
        self._active: list[httpx.Response | None] = []
        """The response that each thread is reading, or None while the thread waits for the headers."""
        self._close_sockets: Callable[[], None] | None = None

    def send(self, client: httpx.Client, request: httpx.Request) -> httpx.Response:
        with self.using(None):
            response = client.send(request, stream=True)
        response.stream = _GuardedStream(self, response)
        return response

    def close(self, close_sockets: Callable[[], None]) -> None:
        """Interrupts the readers without waiting for them. If threads are active, the last thread calls `close_sockets`."""
        with self._lock:
            self._close_sockets = close_sockets
            for response in self._active:
                if response is not None:
                    interrupt(response)
        self._close_if_unused()

    @contextmanager
    def using(self, response: httpx.Response | None) -> Iterator[None]:
        """Raises `httpx.ReadError` if the guard is closed before or during the block."""
        with self._lock:
            self._active.append(response)
        try:
            self._raise_if_closed()
            yield
            # An interrupted read can look like the end of the response.
            self._raise_if_closed()
        finally:
            with self._lock:
                self._active.remove(response)
            self._close_if_unused()

    def _raise_if_closed(self) -> None:
        if self._close_sockets is not None:
            raise httpx.ReadError("the client was closed")

    def _close_if_unused(self) -> None:
        with self._lock:
            if self._close_sockets is not None and not self._active:
                self._close_sockets()


class _GuardedStream(httpx.SyncByteStream):
    """Guards each read separately, so that an abandoned generator does not keep the sockets open."""

    def __init__(self, guard: SocketGuard, response: httpx.Response) -> None:
        assert isinstance(response.stream, httpx.SyncByteStream)
        self._guard = guard
        self._response = response
        self._inner = response.stream

    def __iter__(self) -> Iterator[bytes]:
        chunks = iter(self._inner)
        while True:
            with self._guard.using(self._response):
                chunk = next(chunks, None)
            if chunk is None:
                return
            yield chunk

    def close(self) -> None:
        self._inner.close()


def opens(function: Callable[P, T]) -> Callable[P, T]:
    return function
