"""The limit on silence of a session's WebSockets, with a server on 127.0.0.1."""

import asyncio
from collections.abc import Iterator
from threading import Event, Thread
from typing import cast

import pytest
from kruntimes import aio_heartbeat, sync_heartbeat
from websockets.asyncio.client import connect as connect_async
from websockets.sync.client import connect
from websockets.sync.server import ServerConnection, serve

SILENCE = 2.0


@pytest.fixture
def url(monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """The server sends only pings for longer than the limit, then one message, and then nothing."""
    for module in (aio_heartbeat, sync_heartbeat):
        monkeypatch.setattr(module, "SILENCE_SECONDS", SILENCE)
    ended = Event()

    def handle(socket: ServerConnection) -> None:
        for _ in range(25):
            socket.ping()
            ended.wait(SILENCE / 20)
        socket.send(b"late")
        ended.wait()

    with serve(handle, "127.0.0.1", 0, ping_interval=None) as server:
        Thread(target=server.serve_forever).start()
        yield f"ws://127.0.0.1:{server.socket.getsockname()[1]}"
        ended.set()


def test_pings_keep_a_connection_alive_and_silence_ends_it(url: str) -> None:
    with connect(url, proxy=None, create_connection=sync_heartbeat.AgentSocket) as opened:
        socket = cast(sync_heartbeat.AgentSocket, opened)
        assert socket.next_message() == b"late"
        with pytest.raises(sync_heartbeat.SilentConnectionError):
            socket.next_message()


def test_the_same_holds_with_asyncio(url: str) -> None:
    async def main() -> None:
        async with connect_async(url, proxy=None, create_connection=aio_heartbeat.AsyncAgentSocket) as opened:
            socket = cast(aio_heartbeat.AsyncAgentSocket, opened)
            assert await socket.next_message() == b"late"
            with pytest.raises(aio_heartbeat.SilentConnectionError):
                await socket.next_message()

    asyncio.run(main())
