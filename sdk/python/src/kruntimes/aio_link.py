"""The connections to one server, with its credentials, TLS settings and proxy."""

from __future__ import annotations

import ssl
import threading
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

import httpx
from websockets.asyncio.client import ClientConnection, connect
from websockets.datastructures import Headers
from websockets.exceptions import InvalidStatus, WebSocketException
from websockets.typing import Subprotocol

from . import requests
from .aio_concurrency import AsyncSocketGuard, to_thread
from .errors import StatusError, TransportError
from .requests import Request
from .servers import Server
from .tls import ClientTls
from .tls_socket import ThreadSafeTls

T = TypeVar("T")

LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=None)
"""Streams last indefinitely, so a limit would block other requests. The transport limits short requests."""
BROKEN_CONNECTION = (httpx.ReadError, httpx.ReadTimeout, httpx.WriteError, httpx.RemoteProtocolError)
"""Errors that can happen only after a connection was established."""
SOCKET_HEADER_ENCODING = "latin-1" if b"\xe9" in Headers(a="\xe9").serialize() else "utf-8"
"""Versions of websockets differ in how they encode headers. The name of an impersonated user must arrive as UTF-8."""


class AsyncLink:
    def __init__(self, server: Server) -> None:
        self.server = server
        self.has_connected = False
        self._tls = server.verify if isinstance(server.verify, ssl.SSLContext) else httpx.create_ssl_context(server.verify)
        self._proxy_tls = None
        if isinstance(self._tls, ClientTls) and str(server.proxy).startswith("https:"):
            self._proxy_tls = self._tls.for_proxy()
        self._lock = threading.Lock()
        self._clients: dict[bytes | None, httpx.AsyncClient] = {}
        self._guard = AsyncSocketGuard()
        self._is_closed = False

    async def send(self, request: Request, timeout: httpx.Timeout) -> httpx.Response:
        """Returns a successful response, which the caller must close. Raises `StatusError` or `TransportError`."""

        async def attempt(headers: list[tuple[str, str]], certificate: bytes | None) -> httpx.Response:
            client = self._client(certificate)
            built = client.build_request(
                request.method,
                self.server.url + request.path,
                params=dict(request.params) or None,
                headers=[(name.encode(), value.encode()) for name, value in headers],
                content=request.content,
                timeout=timeout,
            )
            response = await self._guard.send(client, built)
            self.has_connected = True
            if not requests.failed(response):
                return response
            try:
                await response.aread()
            finally:
                await response.aclose()
            raise requests.failure(response)

        try:
            return await self._authenticated(request, attempt)
        except httpx.TransportError as error:
            self.has_connected |= isinstance(error, BROKEN_CONNECTION)
            raise self.unreachable(error) from error

    async def socket(self, request: Request, subprotocol: str, options: dict[str, Any]) -> ClientConnection:
        url = httpx.URL(self.server.url.replace("http", "ws", 1) + request.path).copy_merge_params(dict(request.params))
        if self._proxy_tls is not None:
            options = {"proxy_ssl": ThreadSafeTls(self._proxy_tls), **options}

        async def attempt(headers: list[tuple[str, str]], _: bytes | None) -> ClientConnection:
            try:
                socket: ClientConnection = await connect(
                    str(url),
                    ssl=ThreadSafeTls(self._tls) if url.scheme == "wss" else None,
                    proxy=self.server.proxy,
                    additional_headers=[(name, value.encode().decode(SOCKET_HEADER_ENCODING)) for name, value in headers],
                    subprotocols=[Subprotocol(subprotocol)],
                    **options,
                ).__aenter__()
                return socket
            except InvalidStatus as error:
                found = error.response
                response = httpx.Response(found.status_code, headers=list(found.headers.raw_items()), content=bytes(found.body))
                raise requests.failure(response) from None

        try:
            return await self._authenticated(request, attempt)
        except (OSError, WebSocketException) as error:
            raise self.unreachable(error) from error

    def unreachable(self, error: Exception) -> TransportError:
        return TransportError(f"could not reach {self.server.url}: {str(error) or type(error).__name__}")

    async def close(self) -> None:
        with self._lock:
            self._is_closed = True
        await self._guard.close(self._close_clients)

    async def _close_clients(self) -> None:
        for client in self._clients.values():
            await client.aclose()

    async def _authenticated(self, request: Request, attempt: Callable[[list[tuple[str, str]], bytes | None], Awaitable[T]]) -> T:
        """A request that was not authenticated had no effect, so even a function call can be repeated with new credentials."""
        identity, rejected = self.server.identity, None
        while True:
            credentials = await to_thread(identity.current) if identity.may_block() else identity.current()
            if rejected is not None and credentials == rejected[0]:
                raise rejected[1]
            auth_headers = self.server.headers() if credentials.authorization is None else {"authorization": credentials.authorization}
            try:
                return await attempt([*request.headers.items(), *auth_headers.items(), *self.server.impersonation], credentials.certificate)
            except StatusError as error:
                if error.code != 401 or rejected is not None:
                    raise
                identity.reject(credentials)
                rejected = credentials, error

    def _client(self, certificate: bytes | None) -> httpx.AsyncClient:
        """A connection keeps the certificate with which it was opened, so a new certificate needs new connections."""
        with self._lock:
            if self._is_closed:
                raise RuntimeError("the client is closed")
            if certificate not in self._clients:
                proxy = self.server.proxy
                self._clients[certificate] = httpx.AsyncClient(
                    verify=self._tls,
                    limits=LIMITS,
                    trust_env=proxy is True,
                    proxy=httpx.Proxy(proxy.replace("socks5h:", "socks5:"), ssl_context=self._proxy_tls) if isinstance(proxy, str) else None,
                )
            return self._clients[certificate]
