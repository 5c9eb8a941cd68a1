"""The methods of a cluster that call functions."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import Any

import httpx

from . import requests
from .aio_api import AsyncFeature
from .aio_responses import items_of, unframed
from .errors import FunctionAnswerError


class AsyncCallMethods(AsyncFeature):
    async def call_function(
        self, name: str, value: Any = None, *, content_type: str | None = None, id: str | None = None, accept: str | None = None
    ) -> Any:
        """Calls a function and returns its response.

        A `bytes` value is sent unchanged, and any other value is sent as JSON. A JSON response is parsed, a text
        response is returned as a string, and any other response is returned as bytes. If the handler yields JSON
        values, the result is a list. `id` identifies the call in logs, and `accept` is the `Accept` header. With a
        kubeconfig, the call goes through the gateway if the client can use it, and otherwise through the API server.

        Raises `CallError` if the call fails, and `FunctionAnswerError` if the handler responds with a status of 400 or higher.
        """
        async with self._api.stream(requests.call(self.namespace, name, value, content_type, id, accept)) as response:
            await _check(name, response)
            return await _value_of(response)

    async def stream_function(
        self, name: str, value: Any = None, *, content_type: str | None = None, id: str | None = None, accept: str | None = None
    ) -> AsyncIterator[Any]:
        """Calls a streaming function, and yields each item as it arrives. The arguments and errors are as for `call_function`.

        Bytes and text arrive in chunks of any size. If you stop iterating, the call is cancelled.
        """
        async with self._api.stream(requests.call(self.namespace, name, value, content_type, id, accept)) as response:
            await _check(name, response)
            async for item in items_of(unframed(response)):
                yield item


async def _check(name: str, response: httpx.Response) -> None:
    if response.status_code >= 400:
        raise FunctionAnswerError(name, response.status_code, await _value_of(response))


async def _value_of(response: httpx.Response) -> Any:
    body = unframed(response)
    await body.aread()
    return requests.answer_of(body)
