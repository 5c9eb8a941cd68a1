"""Reads streamed responses."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator
from typing import Any

import httpx

from . import framing, requests


def unframed(answer: httpx.Response) -> httpx.Response:
    """The response as the function sent it. Reading it raises `CallError` if the function fails after its first item."""
    if framing.HEADER not in answer.headers:
        return answer

    async def data() -> AsyncIterator[bytes]:
        reader = framing.FrameReader()
        async for chunk in answer.aiter_bytes():
            for payload in reader.push(chunk):
                yield payload
        reader.end()

    return httpx.Response(answer.status_code, headers={"content-type": answer.headers["content-type"]}, content=data())


async def lines_of(answer: httpx.Response) -> AsyncIterator[Any]:
    """Parses each line of the response as JSON."""
    rest = b""
    async for chunk in answer.aiter_bytes():
        items, rest = requests.whole_items(rest + chunk)
        for item in items:
            yield item
    if rest:
        yield json.loads(rest)


async def items_of(answer: httpx.Response) -> AsyncIterator[Any]:
    """Yields the items of a streaming handler. If the handler returns a value instead, that value is the only item."""
    kind = requests.media_type(answer)
    if kind == "application/json":
        if await answer.aread():
            yield answer.json()
    elif kind == "application/x-ndjson":
        async for item in lines_of(answer):
            yield item
    else:
        async for piece in answer.aiter_text() if kind.startswith("text/") else answer.aiter_bytes():
            yield piece
