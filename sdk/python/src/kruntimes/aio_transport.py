"""Sends requests and opens WebSockets, to the API server if the client has a kubeconfig and otherwise to the gateway."""

from __future__ import annotations

import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any, TypeVar

import httpx
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import InvalidStatus, WebSocketException
from websockets.typing import Subprotocol

from . import requests
from .aio_concurrency import sleep
from .endpoints import Endpoints, Server
from .errors import KruntimesError, StatusError, UnreachableError
from .requests import Request
from .retries import FIRST_CONTACT_TIMEOUT, Backoff

T = TypeVar("T")

TIMEOUT = httpx.Timeout(10, read=None)
"""There is no read timeout, because each task and function has its own timeout."""
IDLE_TIMEOUT = httpx.Timeout(10, read=45, pool=None)
"""For requests that can be retried: a connection that is silent for this long counts as broken."""
BROKEN_CONNECTION = (httpx.ReadError, httpx.ReadTimeout, httpx.WriteError, httpx.RemoteProtocolError)
"""Errors that can happen only after a connection was established."""
MAX_MESSAGE = 4 * 1024 * 1024


class AsyncTransport:
    def __init__(self, target: Endpoints, retry_timeout: float) -> None:
        if not retry_timeout >= 0:
            raise ValueError(f"retry_timeout must be 0 or more, but it is {retry_timeout}")
        self.namespace = target.namespace
        self.uses_api_server = target.api is not None
        self.has_gateway = target.known_gateway is not None
        self.retry_timeout = retry_timeout
        self._target = target
        self._has_connected = self.uses_api_server
        self._clients = {
            server: httpx.AsyncClient(verify=server.verify, limits=httpx.Limits(max_keepalive_connections=20))
            for server in (target.known_gateway, target.api)
            if server is not None
        }

    async def gateway(self) -> Server:
        """Raises `NotConfiguredError` if the client cannot use a gateway."""
        return self._target.gateway

    async def json(self, request: Request) -> Any:
        """Returns the parsed response, and retries as `retry` does."""
        return await self.retry(self.json_once, request)

    async def json_once(self, request: Request) -> Any:
        async with self.stream(request, timeout=IDLE_TIMEOUT) as response:
            await response.aread()
            return response.json()

    async def retry(self, attempt: Callable[[Request], Awaitable[T]], request: Request) -> T:
        """Repeats a request after a 429, a 5xx or a broken connection. Never use it for a function call."""
        backoff = Backoff()
        while True:
            try:
                return await attempt(request)
            except KruntimesError as error:
                if self.uses_api_server and isinstance(error, StatusError) and error.reason == "NoAgent":
                    raise  # the upload has to request a Pod first
                timeout = self.retry_timeout if self._has_connected else min(self.retry_timeout, FIRST_CONTACT_TIMEOUT)
                pause = backoff.pause_after(error, timeout)
                if pause is None:
                    raise
            await sleep(pause)
            request = request.without_wait()

    @asynccontextmanager
    async def stream(self, request: Request, timeout: httpx.Timeout = TIMEOUT) -> AsyncIterator[httpx.Response]:
        """Sends a request once. Raises `StatusError` or `UnreachableError`, also while you read the response."""
        server, path = self._route(request)
        try:
            async with self._clients[server].stream(
                request.method,
                server.url + path,
                params=dict(request.params) or None,
                headers={**request.headers, **server.headers()},
                content=request.content,
                timeout=timeout,
            ) as response:
                self._has_connected = True
                if requests.failed(response):
                    await response.aread()
                    raise requests.failure(response)
                yield response
        except httpx.TransportError as error:
            self._has_connected |= isinstance(error, BROKEN_CONNECTION)
            raise UnreachableError(f"could not reach {server.url}: {error}") from error

    async def socket(self, request: Request, subprotocol: str, **options: Any) -> ClientConnection:
        """Opens a WebSocket, with one attempt. `options` are passed to the `connect` function of `websockets`.

        The caller must bound the messages that it has not read yet, or pass `max_queue`.
        """
        server, path = self._route(request)
        url = str(httpx.URL(server.url.replace("http", "ws", 1) + path, params=dict(request.params) or None))
        trust = server.verify if isinstance(server.verify, ssl.SSLContext) else httpx.create_ssl_context(server.verify)
        options = {"max_size": MAX_MESSAGE, "max_queue": None, **options}
        try:
            socket: ClientConnection = await connect(
                url,
                ssl=trust if url.startswith("wss") else None,
                additional_headers={**request.headers, **server.headers()},
                subprotocols=[Subprotocol(subprotocol)],
                **options,
            ).__aenter__()
            return socket
        except InvalidStatus as error:
            rejection = error.response
            headers = list(rejection.headers.raw_items())
            raise requests.failure(httpx.Response(rejection.status_code, headers=headers, content=bytes(rejection.body))) from None
        except (OSError, WebSocketException) as error:
            raise UnreachableError(f"could not reach {server.url}: {error}") from error

    async def close(self) -> None:
        for client in self._clients.values():
            await client.aclose()

    def _route(self, request: Request) -> tuple[Server, str]:
        if self._target.api is not None and request.is_for_api_server:
            return self._target.api, request.path
        return self._target.gateway, request.gateway_path or request.path
