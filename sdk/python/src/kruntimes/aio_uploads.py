"""Uploads content to the artifact store of a Runtime."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from .aio_api import AsyncApi
from .errors import StatusError
from .requests import gateway_path, json_request, resource_path
from .source import upload_steps

Object = dict[str, Any]


def upload_sender(api: AsyncApi, namespace: str, runtime: str) -> Callable[[Object], Awaitable[Object]]:
    """Returns a function that sends one request of the Upload API."""
    if api.uses_api_server:
        path = resource_path(namespace, "runtimes", runtime, "upload", group="uploads.kruntimes.io/v1alpha1")
    else:
        path = gateway_path(namespace, "runtimes", runtime, "upload")
    return lambda body: api.json(json_request("POST", path, body))


async def upload_and_locate(content: bytes, send: Callable[[Object], Awaitable[Object]]) -> Object:
    """Uploads content, and returns the fields of an artifact reference that locate and verify it."""
    uploaded = (await upload(content, send))["upload"]
    stored = (await send(uploaded)).get("stored")
    if stored is None:
        message = "the Runtime did not report the location of the upload; upload the artifact again"
        raise StatusError(409, "Conflict", message)
    return {**stored, **uploaded}


async def upload(content: bytes | bytearray, send: Callable[[Object], Awaitable[Object]]) -> Object:
    steps = upload_steps(content)
    try:
        request = next(steps)
        while True:
            request = steps.send(await send(request))
    except StopIteration as end:
        return dict(end.value)
