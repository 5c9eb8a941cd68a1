"""Listens for TCP connections on this machine. Each class has an asynchronous and a synchronous version."""

from __future__ import annotations

import asyncio
import selectors
import socket
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress

HOST = "127.0.0.1"
"""A forwarded port has no authentication, so other machines must not reach it."""
CHUNK_BYTES = 64 * 1024


class AsyncTcpConnection:
    """An accepted connection."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer

    async def read(self) -> bytes:
        """Returns no bytes at the end of the stream."""
        return await self._reader.read(CHUNK_BYTES)

    async def write(self, data: bytes) -> None:
        self._writer.write(data)
        await self._writer.drain()

    def end(self) -> None:
        """Tells the peer that no more bytes follow. The peer can still send."""
        self._writer.write_eof()

    def abort(self) -> None:
        """Ends both directions, and wakes a pending `read()` or `write()`."""
        self._writer.transport.abort()


class AsyncListener:
    """Calls `serve` for each connection, and closes the connection when `serve` returns."""

    def __init__(self, port: int, serve: Callable[[AsyncTcpConnection], Awaitable[None]]) -> None:
        self._socket = socket.create_server((HOST, port))
        self.port: int = self._socket.getsockname()[1]
        self._serve = serve
        self._server: asyncio.Server | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    async def start(self) -> None:
        self._server = await asyncio.start_server(self._accept, sock=self._socket)

    def stop(self) -> None:
        """Stops listening, and aborts the open connections."""
        (self._server or self._socket).close()
        for task in self._tasks:
            task.cancel()

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def finish(task: asyncio.Task[None]) -> None:
            self._tasks.discard(task)
            if task.cancelled():
                writer.transport.abort()
            writer.close()

        task = asyncio.ensure_future(self._serve(AsyncTcpConnection(reader, writer)))
        self._tasks.add(task)
        task.add_done_callback(finish)


class TcpConnection:
    """An accepted connection."""

    def __init__(self, accepted: socket.socket) -> None:
        self._socket = accepted

    def read(self) -> bytes:
        """Returns no bytes at the end of the stream."""
        return self._socket.recv(CHUNK_BYTES)

    def write(self, data: bytes) -> None:
        self._socket.sendall(data)

    def end(self) -> None:
        """Tells the peer that no more bytes follow. The peer can still send."""
        self._socket.shutdown(socket.SHUT_WR)

    def abort(self) -> None:
        """Ends both directions, and wakes a pending `read()` or `write()`."""
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)


class Listener:
    """Calls `serve` in a new thread for each connection, and closes the connection when `serve` returns."""

    def __init__(self, port: int, serve: Callable[[TcpConnection], None]) -> None:
        self._socket = socket.create_server((HOST, port))
        self._socket.setblocking(False)
        self.port: int = self._socket.getsockname()[1]
        self._serve = serve
        self._open: set[TcpConnection] = set()
        # Closing a socket does not interrupt another thread's accept() on every system.
        self._stop_sender, self._stop_receiver = socket.socketpair()
        self._thread = threading.Thread(target=self._listen, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        """Stops listening, and aborts the open connections."""
        self._stop_sender.close()
        self._thread.join()
        for connection in self._open.copy():
            connection.abort()

    def _listen(self) -> None:
        with self._socket, self._stop_receiver, selectors.DefaultSelector() as selector:
            selector.register(self._socket, selectors.EVENT_READ)
            selector.register(self._stop_receiver, selectors.EVENT_READ)
            while all(key.fileobj is self._socket for key, _ in selector.select()):
                with suppress(OSError):
                    self._accept()

    def _accept(self) -> None:
        accepted, _ = self._socket.accept()
        accepted.setblocking(True)
        accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection = TcpConnection(accepted)
        self._open.add(connection)

        def run() -> None:
            try:
                self._serve(connection)
            finally:
                self._open.discard(connection)
                accepted.close()

        threading.Thread(target=run, daemon=True).start()
