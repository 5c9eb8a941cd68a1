"""A TLS socket that one thread can read while another writes.

The synchronous client of websockets does that, but OpenSSL does not allow it. With TLS 1.3, a request that is written while the
server's session ticket is being read can be lost, and the connection then hangs.
"""

from __future__ import annotations

import selectors
import socket
import ssl
import threading
from collections.abc import Callable
from contextlib import suppress
from time import monotonic
from typing import Any, TypeVar

T = TypeVar("T")

Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


class ThreadSafeTls(ssl.SSLContext):
    """Opens connections with the settings of another context."""

    def __new__(cls, *_: Any) -> ThreadSafeTls:
        return super().__new__(cls, ssl.PROTOCOL_TLS_CLIENT)

    def __init__(self, context: ssl.SSLContext) -> None:
        self._inner = context

    def wrap_socket(self, *args: Any, **options: Any) -> Any:
        return ThreadSafeSocket(self._inner.wrap_socket(*args, **options))

    def wrap_bio(self, *args: Any, **options: Any) -> Any:
        return ThreadSafeObject(self._inner.wrap_bio(*args, **options))


class ThreadSafeObject:
    """The TLS state of a connection inside the tunnel of an HTTPS proxy. Its calls never block."""

    def __init__(self, inner: ssl.SSLObject) -> None:
        self._inner = inner
        self._lock = threading.Lock()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    def read(self, *args: Any) -> bytes:
        with self._lock:
            return self._inner.read(*args)

    def write(self, data: bytes) -> int:
        with self._lock:
            return self._inner.write(data)


class ThreadSafeSocket:
    """Calls OpenSSL under a lock and without blocking, and waits for the network outside the lock."""

    def __init__(self, inner: ssl.SSLSocket) -> None:
        self._inner = inner
        self._timeout = inner.gettimeout()
        self._lock = threading.Lock()
        inner.setblocking(False)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)

    def gettimeout(self) -> float | None:
        return self._timeout

    def settimeout(self, timeout: float | None) -> None:
        self._timeout = timeout

    def recv(self, size: int) -> bytes:
        return self._when_ready(lambda: self._inner.recv(size), selectors.EVENT_READ)

    def sendall(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self._when_ready(lambda: self._inner.send(rest), selectors.EVENT_WRITE) :]

    def shutdown(self, how: int) -> None:
        with self._lock:
            self._inner.shutdown(how)

    def close(self) -> None:
        with suppress(OSError):
            self.shutdown(socket.SHUT_RDWR)  # wakes a thread that is waiting
        with self._lock:
            self._inner.close()

    def _when_ready(self, operation: Callable[[], T], default_event: int) -> T:
        started = monotonic()
        while True:
            with self._lock:
                try:
                    return operation()
                except ssl.SSLWantReadError:
                    event = selectors.EVENT_READ
                except ssl.SSLWantWriteError:
                    event = selectors.EVENT_WRITE
                except BlockingIOError:
                    event = default_event  # after a shutdown, the socket no longer uses TLS
                descriptor = self._inner.fileno()
            timeout = self._timeout
            if timeout is not None and monotonic() - started >= timeout:
                raise TimeoutError("timed out")
            with Selector() as selector:
                selector.register(descriptor, event)
                # The wait is limited, because another thread may set a timeout or close the socket.
                selector.select(1)
