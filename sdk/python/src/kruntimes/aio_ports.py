"""Reaches servers inside a session. Each forwarded TCP connection is one WebSocket, on which an empty message ends one direction."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from websockets.asyncio.connection import Connection
from websockets.exceptions import ConnectionClosed

from . import requests
from .aio_concurrency import AsyncEvent, AsyncWorker, opens, uninterrupted
from .aio_connection import AsyncSessionFeature
from .aio_heartbeat import AsyncAgentSocket, SilentConnectionError
from .errors import KruntimesError, SessionEndedError, StatusError, TransportError
from .listeners import HOST, AsyncListener, AsyncTcpConnection
from .models import PortUrl

PROTOCOL = "v1.ports.sessions.kruntimes.io"
MAX_PORT = 65535


class AsyncPortForward:
    """A port on this machine whose connections lead to a port in a session. Create it with `forward_port()`."""

    def __init__(
        self, local_port: int, connect: Callable[[], Awaitable[AsyncAgentSocket]], on_error: Callable[[Exception], object] | None
    ) -> None:
        self._connect = connect
        self._on_error = on_error
        self._sockets: set[Connection] = set()
        self._closed = AsyncEvent()
        self._error: SessionEndedError | None = None
        self._listener = AsyncListener(local_port, self._serve)
        self.host: str = HOST
        """The local address, which is always `127.0.0.1`."""
        self.port: int = self._listener.port
        """The local port."""
        self.url: str = f"http://{self.host}:{self.port}"
        """The local address as a URL, such as `http://127.0.0.1:41234`."""

    async def closed(self) -> None:
        """Waits for `close()`. Raises `SessionEndedError` if the session ends or this client disconnects from it first."""
        await self._closed.wait()
        if self._error is not None:
            raise self._error

    async def close(self) -> None:
        """Stops listening, and closes the open connections."""
        self._stop()

    async def __aenter__(self) -> AsyncPortForward:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _stop(self, error: SessionEndedError | None = None) -> None:
        if self._closed.is_set():
            return
        self._error = error
        self._listener.stop()
        self._closed.set()
        for socket in self._sockets.copy():
            AsyncWorker(socket.close)

    async def _serve(self, local: AsyncTcpConnection) -> None:
        try:
            socket = await self._connect()
        except KruntimesError as error:
            if self._on_error is not None:
                self._on_error(error)
            return
        self._sockets.add(socket)
        sender = AsyncWorker(_send_all, local, socket)
        try:
            while not self._closed.is_set() and (data := await socket.next_message()):
                await local.write(data)
            local.end()
            await sender.join()
        except (ConnectionClosed, OSError, SilentConnectionError) as error:
            local.abort()
            if isinstance(error, SilentConnectionError) and self._on_error is not None:
                self._on_error(error)
        finally:
            sender.cancel()
            self._sockets.discard(socket)
            await uninterrupted(socket.close)


async def _send_all(local: AsyncTcpConnection, socket: Connection) -> None:
    with suppress(ConnectionClosed):
        try:
            while data := await local.read():
                await socket.send(data)
            await socket.send(b"")
        except OSError:
            await socket.close()


class AsyncPortMethods(AsyncSessionFeature):
    async def port_url(self, port: int, *, expires_in_seconds: int | None = None) -> PortUrl:
        """Returns a URL at which the gateway serves a port over HTTP and WebSocket. Anyone who has the URL can reach
        the port until the URL expires or the session ends. The default expiry is 1 hour, and the maximum is 24 hours.

        Raises `StatusError` with the reason `PortUrlsDisabled` if the cluster has no domain for port URLs.
        """
        _check_port("port", port, 1)
        request = requests.Request(
            "GET",
            f"{requests.session_socket(self.namespace, self.name).path}/ports/{port}",
            {} if expires_in_seconds is None else {"expiresInSeconds": str(expires_in_seconds)},
            gateway_path=requests.gateway_path(self.namespace, "sessions", self.name, "ports", str(port)),
        )
        return PortUrl.from_json(await self._api.json(request))

    @opens
    async def forward_port(
        self, port: int, *, local_port: int = 0, on_error: Callable[[Exception], object] | None = None
    ) -> AsyncPortForward:
        """Listens on this machine, and forwards TCP connections to a port in the session. This method does not need
        the gateway. By default, it listens on a free port.

        `on_error` is called when one connection cannot be forwarded, for example because the server is not
        listening yet. Raises `StatusError` with the code 403 if kruntimes reserves the port.
        """
        _check_port("port", port, 1)
        _check_port("local_port", local_port, 0)
        await (await self._connect_port(port, dry_run=True)).close()
        forward = AsyncPortForward(local_port, partial(self._connect_port, port), on_error)
        await forward._listener.start()
        ended = SessionEndedError(f"session {self.name} has ended, or this client has disconnected from it")
        self._connection.on_disconnect(partial(forward._stop, ended))
        return forward

    async def _connect_port(self, port: int, dry_run: bool = False) -> AsyncAgentSocket:
        request = requests.session_socket(self.namespace, self.name)
        socket = await self._api.agent_socket(request, PROTOCOL, max_queue=16)
        try:
            await socket.send(json.dumps({"port": port, "dryRun": dry_run}))
            response = json.loads(await socket.next_message())
            if response["type"] == "failed":
                raise StatusError(response["code"], response["reason"], response["message"])
            return socket
        except ConnectionClosed as closed:
            raise TransportError(f"the session closed the connection to port {port}") from closed
        except BaseException:
            await uninterrupted(socket.close)
            raise


def _check_port(name: str, value: int, minimum: int) -> None:
    if isinstance(value, bool) or not isinstance(value, int) or not minimum <= value <= MAX_PORT:
        raise ValueError(f"{name} must be an integer from {minimum} to {MAX_PORT}, but it is {value!r}")
