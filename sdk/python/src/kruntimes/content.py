"""The kinds of data that you can send to a session. The generated synchronous modules use the names without `Async`."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterable, Generator, Iterable
from typing import IO, TypeAlias, cast

from .operations import MAX_INPUT_BYTES

Content: TypeAlias = str | bytes | IO[bytes] | Iterable[bytes]
AsyncContent: TypeAlias = Content | AsyncIterable[bytes]


def chunks_of(content: Content) -> Generator[str | bytes, None, None]:
    if isinstance(content, (str, bytes, bytearray)):
        yield content
    elif hasattr(content, "read"):
        while chunk := content.read(MAX_INPUT_BYTES):
            yield chunk
    else:
        yield from content


async def async_chunks_of(content: AsyncContent) -> AsyncGenerator[str | bytes, None]:
    if isinstance(content, AsyncIterable):
        async for item in content:
            yield item
    elif hasattr(content, "read"):
        while data := await asyncio.to_thread(cast("IO[bytes]", content).read, MAX_INPUT_BYTES):
            yield data
    else:
        for chunk in chunks_of(content):
            yield chunk
