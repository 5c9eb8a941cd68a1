"""Sends requests and opens WebSockets, to the API server if the client has a kubeconfig and otherwise to the gateway."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from time import monotonic
from typing import Any, TypeVar, cast

import httpx
from websockets.asyncio.client import ClientConnection

from .aio_concurrency import AsyncSemaphore, sleep
from .aio_heartbeat import AsyncAgentSocket
from .aio_link import AsyncLink
from .errors import NOT_SERVED, KruntimesError, NoAgentError, StatusError, TransportError, is_unserved
from .requests import Request
from .retries import FIRST_CONTACT_TIMEOUT, Backoff
from .servers import Endpoints, Server

T = TypeVar("T")

TIMEOUT = httpx.Timeout(10, read=2 * 3600 + 60)
"""For function calls. Nothing arrives while a call waits for a replica and then runs, and each of the two can take an hour."""
IDLE_TIMEOUT = httpx.Timeout(10, read=45, pool=None)
"""For requests that can be retried: a connection that is silent for this long counts as broken."""
MAX_MESSAGE = 4 * 1024 * 1024
MAX_SHORT_REQUESTS = 16
"""More requests wait for a connection, so that a burst does not use up the file descriptors of the process."""
AVOID_GATEWAY = 300
"""How many seconds a client with a kubeconfig avoids a gateway that could not be used."""
NOT_CONNECTED = (httpx.ConnectError, httpx.ConnectTimeout, httpx.ProxyError, OSError)
"""`OSError` is how a WebSocket fails to connect."""


class AsyncTransport:
    def __init__(self, target: Endpoints, retry_timeout: float) -> None:
        self.namespace = target.namespace
        self.uses_api_server = target.api is not None
        self.has_gateway = target.has_gateway
        self.retry_timeout = retry_timeout
        self._target = target
        self._links = {server: AsyncLink(server) for server in (target.known_gateway, target.api) if server is not None}
        self._short_requests = AsyncSemaphore(MAX_SHORT_REQUESTS)
        self._avoid_gateway_until = 0.0

    async def gateway(self) -> Server:
        """Raises `NoGatewayError` if the client cannot use a gateway."""
        return self._target.gateway

    async def json(self, request: Request) -> Any:
        """Returns the parsed response, and retries as `retry` does."""
        return await self.retry(self.json_once, request)

    async def json_once(self, request: Request) -> Any:
        if "wait" in request.params:
            return await self._read_json(request)
        async with self._short_requests:
            return await self._read_json(request)

    async def retry(self, attempt: Callable[[Request], Awaitable[T]], request: Request) -> T:
        """Repeats a request after a 429, a 5xx or a broken connection. Never use it for a function call."""
        backoff = Backoff()
        while True:
            try:
                return await attempt(request)
            except KruntimesError as error:
                if isinstance(error, NoAgentError) and not request.awaits_agent:
                    raise
                # `connect` has already reached the API server.
                is_known = self.uses_api_server or any(link.has_connected for link in self._links.values())
                pause = backoff.pause_after(error, self.retry_timeout if is_known else min(self.retry_timeout, FIRST_CONTACT_TIMEOUT))
                if pause is None:
                    raise
            await sleep(pause)
            request = request.without_wait()

    @asynccontextmanager
    async def stream(self, request: Request, timeout: httpx.Timeout = TIMEOUT) -> AsyncIterator[httpx.Response]:
        """Sends a request once. Raises `StatusError` or `TransportError`, also while you read the response."""

        async def send(link: AsyncLink, routed: Request) -> tuple[AsyncLink, httpx.Response]:
            return link, await link.send(routed, timeout)

        link, response = await self._route(request, send)
        try:
            yield response
        except httpx.TransportError as error:
            raise link.unreachable(error) from error
        finally:
            await response.aclose()

    async def socket(self, request: Request, subprotocol: str, **options: Any) -> ClientConnection:
        """Opens a WebSocket, with one attempt. `options` are passed to the `connect` function of `websockets`.

        The caller must bound the messages that it has not read yet, or pass `max_queue`.
        """
        options = {"max_size": MAX_MESSAGE, "max_queue": None, **options}
        return await self._route(request, lambda link, routed: link.socket(routed, subprotocol, options))

    async def agent_socket(self, request: Request, subprotocol: str, **options: Any) -> AsyncAgentSocket:
        """Like `socket`, for a connection to a session or to one of its ports."""
        opened = await self.socket(request, subprotocol, create_connection=AsyncAgentSocket, ping_interval=None, **options)
        return cast(AsyncAgentSocket, opened)

    async def close(self) -> None:
        for link in self._links.values():
            await link.close()

    async def _read_json(self, request: Request) -> Any:
        async with self.stream(request, IDLE_TIMEOUT) as response:
            await response.aread()
            return response.json()

    async def _route(self, request: Request, attempt: Callable[[AsyncLink, Request], Awaitable[T]]) -> T:
        """If both servers have the route, the request goes to the second server only if the first provably did not act on it."""

        async def through_gateway() -> T:
            return await attempt(self._links[self._target.gateway], replace(request, path=request.gateway_path or request.path))

        if self._target.api is None or not request.is_for_api_server:
            return await through_gateway()
        may_use_gateway = request.gateway_path is not None and self.has_gateway
        failure: KruntimesError | None = None
        if may_use_gateway and request.prefers_gateway and monotonic() >= self._avoid_gateway_until:
            try:
                return await through_gateway()
            except KruntimesError as error:
                if not self._avoid_gateway_after(error):
                    raise
                failure = error
        try:
            return await attempt(self._links[self._target.api], request)
        except KruntimesError as error:
            if failure is not None and is_unserved(error):
                raise failure from error
            # A GET has no effect. The extension API may be down or forbidden, or a proxy may block WebSockets.
            is_blocked = request.method == "GET" and not (isinstance(error, StatusError) and error.code in (401, 404, 409, 429))
            if not may_use_gateway or not (is_unserved(error) or (is_blocked and monotonic() >= self._avoid_gateway_until)):
                raise _explained(error, request) from error.__cause__
            failure = error
        try:
            return await through_gateway()
        except KruntimesError as error:
            if self._avoid_gateway_after(error) and not is_unserved(failure):
                raise failure from error
            raise

    def _avoid_gateway_after(self, error: KruntimesError) -> bool:
        """Whether the gateway provably did not act on a request. It rejects some credentials that the API server accepts."""
        is_unusable = (
            error.code == 401
            if isinstance(error, StatusError)
            else isinstance(error, TransportError) and isinstance(error.__cause__, NOT_CONNECTED)
        )
        if is_unusable:
            self._avoid_gateway_until = monotonic() + AVOID_GATEWAY
        return is_unusable


def _explained(error: KruntimesError, request: Request) -> KruntimesError:
    group = request.path.split("/")[2]
    if not is_unserved(error) or not group.endswith("kruntimes.io"):
        return error
    advice = "install kruntimes" if group == "kruntimes.io" else "install the Helm chart with runExtensionAPI.enabled=true"
    return StatusError(404, NOT_SERVED, f"the cluster does not serve the API {group}; {advice}")
