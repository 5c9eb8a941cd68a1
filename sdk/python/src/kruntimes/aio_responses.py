"""Reads streamed responses."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator
from typing import Any

import httpx

from . import framing, requests


def unframed(response: httpx.Response) -> httpx.Response:
    """The response as the function sent it. Reading it raises `CallError` if the function fails after its first item."""
    if framing.HEADER not in response.headers:
        return response

    async def data() -> AsyncIterator[bytes]:
        reader = framing.FrameReader()
        async for chunk in response.aiter_bytes():
            for payload in reader.push(chunk):
                yield payload
        reader.end()

    return httpx.Response(response.status_code, headers={"content-type": response.headers["content-type"]}, content=data())


async def lines_of(response: httpx.Response) -> AsyncIterator[Any]:
    """Parses each line of the response as JSON."""
    rest = b""
    async for chunk in response.aiter_bytes():
        items, rest = requests.whole_items(rest + chunk)
        for item in items:
            yield item
    if rest:
        yield json.loads(rest)


async def items_of(response: httpx.Response) -> AsyncIterator[Any]:
    """Yields the items of a streaming handler. If the handler returns a value instead, that value is the only item."""
    kind = requests.media_type(response)
    if kind == "application/json":
        if await response.aread():
            yield response.json()
    elif kind == "application/x-ndjson":
        async for item in lines_of(response):
            yield item
    else:
        async for piece in response.aiter_text() if kind.startswith("text/") else response.aiter_bytes():
            yield piece
