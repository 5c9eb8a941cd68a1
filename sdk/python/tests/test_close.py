"""Closing a client that is in use. A thread that reads a closed TLS socket takes bytes from the next file with its descriptor."""

import asyncio
import socket
import ssl
from collections.abc import Iterator
from pathlib import Path
from threading import Event

import pytest
from network import WhoAmI, issue, listening

from kruntimes import AsyncCluster, Cluster, KruntimesError, TransportError
from kruntimes.endpoints import Endpoints, Server
from kruntimes.sync_api import Api
from kruntimes.sync_concurrency import Worker

TIMEOUT = 30
"""Only a test that fails waits this long."""


class Handler(WhoAmI):
    """A stream has one line and no length, so a connection that is shut down looks like the end of the stream."""

    def do_GET(self) -> None:
        if self.path.endswith("/runs/a"):
            return super().do_GET()
        self.rfile.read(int(self.headers.get("content-length", 0)))
        head = b"HTTP/1.1 200 OK\r\ncontent-type: application/x-ndjson\r\n\r\n"
        self.wfile.write(head + b'{"stream": "stdout", "message": "first"}\n')

    do_POST = do_GET


class Network:
    """Records the sockets of a client, and can pause a thread just before it reads."""

    def __init__(self, port: int, ca: Path) -> None:
        self.sockets: set[socket.socket] = set()
        self.is_paused = Event()
        self.may_read = Event()
        self.may_read.set()
        self.has_closed_socket = Event()
        network = self

        class Socket(ssl.SSLSocket):
            def recv(self, buflen: int = 1024, flags: int = 0) -> bytes:
                network.sockets.add(self)
                if not network.may_read.is_set():
                    network.is_paused.set()
                    assert network.may_read.wait(TIMEOUT)
                self.settimeout(TIMEOUT)
                try:
                    return super().recv(buflen, flags)
                except TimeoutError:
                    pytest.fail("the read was not interrupted")

            def close(self) -> None:
                super().close()
                network.has_closed_socket.set()

        tls = ssl.create_default_context(cafile=ca)
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        tls.sslsocket_class = Socket
        server = Server(url=f"https://127.0.0.1:{port}", verify=tls, headers=dict)
        self.endpoints = Endpoints(known_gateway=None, api=server, namespace="default")

    def open_sockets(self) -> int:
        return sum(found.fileno() != -1 for found in self.sockets)

    def close_during_read(self, client: Cluster | Api) -> None:
        assert self.is_paused.wait(TIMEOUT)
        client.close()
        was_closed = self.has_closed_socket.is_set()
        self.may_read.set()
        assert not was_closed, "a socket was closed while a thread was reading"


@pytest.fixture
def network(tmp_path: Path) -> Iterator[Network]:
    issue(tmp_path, "ca")
    issue(tmp_path, "server", "IP:127.0.0.1")
    with listening(Handler, tmp_path / "server.crt") as port:
        yield Network(port, tmp_path / "ca.crt")


def test_a_followed_log_fails_and_its_thread_closes_all_connections(network: Network) -> None:
    cluster = Cluster(network.endpoints)
    lines = cluster.task_logs("a")
    next(lines)
    cluster.get_task("a")
    assert network.open_sockets() == 2

    network.may_read.clear()
    reader = Worker(lambda: list(lines))
    network.close_during_read(cluster)

    with pytest.raises(RuntimeError, match="the client is closed"):
        reader.join()
    assert network.open_sockets() == 0


def test_a_request_keeps_its_socket_while_it_waits_for_the_response(network: Network) -> None:
    cluster = Cluster(network.endpoints)
    network.may_read.clear()
    caller = Worker(cluster.call_function, "f")
    network.close_during_read(cluster)

    with pytest.raises(TransportError, match="the client was closed"):
        caller.join()
    assert network.open_sockets() == 0


def test_a_watch_keeps_its_socket_while_it_connects(network: Network) -> None:
    api = Api(network.endpoints, retry_timeout=0)
    versions = api.watch("runs", "a", known={"metadata": {"name": "a", "resourceVersion": "1"}})
    network.may_read.clear()
    subscriber = Worker(lambda: list(versions))
    network.close_during_read(api)

    with pytest.raises(KruntimesError, match="the client was closed"):
        subscriber.join()
    assert network.has_closed_socket.wait(TIMEOUT)


def test_an_abandoned_stream_keeps_no_connection_open(network: Network) -> None:
    with Cluster(network.endpoints) as cluster:
        items = cluster.stream_function("f")
        next(items)
        cluster.get_task("a")
        assert network.open_sockets() == 2

    assert network.open_sockets() == 0
    with pytest.raises(TransportError, match="the client was closed"):
        next(items)


def test_the_asynchronous_client_fails_a_followed_log_with_the_same_error(network: Network) -> None:
    async def follow() -> None:
        async with AsyncCluster(network.endpoints) as cluster:
            lines = cluster.task_logs("a")
            await anext(lines)
        await anext(lines)

    with pytest.raises(RuntimeError, match="the client is closed"):
        asyncio.run(follow())
