"""The kinds of data that you can send to a session. The generated synchronous modules use the names without `Async`."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterable, Generator, Iterable, Iterator, Mapping
from typing import IO, TypeAlias, cast

from .operations import MAX_INPUT_BYTES

Content: TypeAlias = str | bytes | IO[bytes] | Iterable[bytes]
AsyncContent: TypeAlias = Content | AsyncIterable[bytes]


def chunks_of(content: Content) -> Generator[str | bytes, None, None]:
    if isinstance(content, (str, bytes)):
        yield content
    elif isinstance(content, (bytearray, memoryview)):
        yield bytes(content)
    elif hasattr(content, "read"):
        while chunk := content.read(MAX_INPUT_BYTES):
            yield chunk
    elif isinstance(content, Mapping) or not isinstance(content, Iterable):
        raise _unsupported(content)
    else:
        # Other iterables of strings, such as a DataFrame, yield their keys instead of their data.
        allowed = (bytes, bytearray, memoryview, *((str,) if isinstance(content, (Iterator, list, tuple)) else ()))
        for chunk in content:
            if not isinstance(chunk, allowed):
                raise _unsupported(content)
            yield chunk


def _unsupported(content: object) -> TypeError:
    return TypeError(
        f"cannot send this {type(content).__name__}; pass a string, bytes, a binary file or an iterable of bytes, "
        "for example the result of json.dumps() or to_csv()"
    )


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
