"""The methods of a cluster that call functions."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from time import monotonic
from typing import Any

import httpx

from . import requests
from .aio_api import AsyncFeature
from .aio_responses import items_of, unframed
from .errors import KruntimesError, StatusError

AVOID_GATEWAY = 300
"""How many seconds calls avoid a gateway that could not be used."""


class AsyncCallMethods(AsyncFeature):
    _avoid_gateway_until = 0.0

    async def call_function(self, name: str, value: Any = None, *, content_type: str | None = None) -> Any:
        """The same as `call`, under the name that the TypeScript SDK uses."""
        return await self.call(name, value, content_type=content_type)

    def stream_function(self, name: str, value: Any = None, *, content_type: str | None = None) -> AsyncIterator[Any]:
        """The same as `stream`, under the name that the TypeScript SDK uses."""
        return self.stream(name, value, content_type=content_type)

    async def call(self, function: str, value: Any = None, *, content_type: str | None = None) -> Any:
        """Calls a function and returns its response.

        A `bytes` value is sent unchanged, and any other value is sent as JSON. A JSON response is parsed, a text
        response is returned as a string, and any other response is returned as bytes. If the handler yields JSON
        values, the result is a list. With a kubeconfig, the call goes through the gateway if the client can reach it,
        and otherwise through the API server.

        Raises `CallError` if the call fails.
        """
        async with self._call(function, value, content_type) as answer:
            body = unframed(answer)
            await body.aread()
            return requests.answer_of(body)

    async def stream(self, function: str, value: Any = None, *, content_type: str | None = None) -> AsyncIterator[Any]:
        """Calls a streaming function, and yields each item as it arrives.

        Bytes and text arrive in chunks of any size. If you stop iterating, the call is cancelled.
        """
        async with self._call(function, value, content_type) as answer:
            async for item in items_of(unframed(answer)):
                yield item

    @asynccontextmanager
    async def _call(self, function: str, value: Any, content_type: str | None) -> AsyncIterator[httpx.Response]:
        request = requests.call(self.namespace, function, value, content_type)
        if not self._api.uses_api_server or (self._api.has_gateway and monotonic() >= self._avoid_gateway_until):
            has_started = False
            try:
                async with self._api.stream(request) as answer:
                    has_started = True
                    yield answer
                return
            except KruntimesError as error:
                if not self._api.uses_api_server or has_started or not was_not_sent(error):
                    raise
                self._avoid_gateway_until = monotonic() + AVOID_GATEWAY
        async with self._api.stream(requests.through_api_server(request, self.namespace, function)) as answer:
            yield answer


def was_not_sent(error: KruntimesError) -> bool:
    """Whether a call provably did not start. The gateway rejects some credentials that the API server accepts."""
    if isinstance(error, StatusError):
        return error.code == 401
    return isinstance(error.__cause__, (httpx.ConnectError, httpx.ConnectTimeout))
