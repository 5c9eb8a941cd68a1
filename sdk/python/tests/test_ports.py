"""Forwarded ports, on the cluster that `npm run test:python` starts."""

import asyncio
import os
import queue
import socket

import pytest
from kruntimes import connect, connect_async

# Reads one connection to its end, sends the bytes back, and exits.
ECHO = """
import os, socket
with socket.create_server(("127.0.0.1", 0)) as server:
    os.write(1, str(server.getsockname()[1]).encode())
    connection, _ = server.accept()
connection.sendall(connection.makefile("rb").read())
"""
DATA = os.urandom(3_000_000)


def exchange(port: int, data: bytes) -> bytes:
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
        with connection.makefile("rb") as received:
            return received.read()


def test_a_forwarded_port_passes_on_the_end_of_one_direction_and_reports_a_missing_server() -> None:
    errors: queue.Queue[Exception] = queue.Queue()
    with connect() as cluster, cluster.open_session("bash") as session:
        server = session.spawn(["python3", "-c", ECHO], background=True)
        port = int(next(iter(server.output())).data)
        with session.forward_port(port, on_error=errors.put) as forward:
            assert exchange(forward.port, DATA) == DATA
            assert exchange(forward.port, b"") == b""
            assert f"nothing is listening on port {port}" in str(errors.get(timeout=60))
        with pytest.raises(ConnectionRefusedError):
            exchange(forward.port, b"")


def test_an_asynchronous_forwarded_port_passes_on_the_end_of_one_direction() -> None:
    async def main() -> bytes:
        async with connect_async() as cluster, cluster.open_session("bash") as session:
            server = await session.spawn(["python3", "-c", ECHO], background=True)
            port = int((await anext(aiter(server.output()))).data)
            async with session.forward_port(port) as forward:
                return await asyncio.to_thread(exchange, forward.port, DATA)

    assert asyncio.run(main()) == DATA
