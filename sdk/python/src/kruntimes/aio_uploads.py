"""Uploads content to the artifact store of a Runtime."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from .aio_api import AsyncApi
from .aio_functions import perform
from .functions import ApiServerFunctions, GatewayFunctions
from .source import upload_steps

Object = dict[str, Any]


def upload_sender(api: AsyncApi, namespace: str, runtime: str) -> Callable[[Object], Awaitable[Object]]:
    """Returns a function that sends one request of the Upload API."""
    functions = (ApiServerFunctions if api.uses_api_server else GatewayFunctions)(namespace)
    return lambda body: perform(api, functions.upload(runtime, body))


async def upload(content: bytes | bytearray, send: Callable[[Object], Awaitable[Object]]) -> Object:
    steps = upload_steps(content)
    try:
        request = next(steps)
        while True:
            request = steps.send(await send(request))
    except StopIteration as end:
        return dict(end.value)
