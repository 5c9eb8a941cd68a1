"""A generator that raises after its first items. `count` does that for a negative number."""

import asyncio

import pytest

from kruntimes import CallError, TransportError, connect, connect_async
from kruntimes.framing import FrameReader


def test_the_items_arrive_and_then_the_error_of_the_handler() -> None:
    items = []
    with connect() as cluster:
        with pytest.raises(CallError, match="RuntimeError: midway") as failed:
            for item in cluster.stream_function("count", -2):
                items.append(item)
        assert (items, failed.value.reason) == ([{"n": 0}, {"n": 1}], "HandlerFailed")
        with pytest.raises(CallError, match="count.py"):
            cluster.call_function("count", -2)


def test_the_asynchronous_client_reports_it_too() -> None:
    async def call() -> None:
        async with connect_async() as cluster:
            assert await cluster.call_function("count", 1) == [{"n": 0}]
            await cluster.call_function("count", -1)

    with pytest.raises(CallError, match="RuntimeError: midway"):
        asyncio.run(call())


def test_frames_may_be_split_and_a_missing_end_frame_is_an_error() -> None:
    reader = FrameReader()
    assert [data for byte in b"\0\0\0\0\2ab" for data in reader.push(bytes([byte]))] == [b"ab"]
    with pytest.raises(TransportError):
        reader.end()
