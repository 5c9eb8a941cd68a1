"""Which server a client uses, and how it waits, on the cluster that `npm run test:python` starts."""

import asyncio
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from time import sleep
from uuid import uuid4

import pytest
from network import listening

from kruntimes import AsyncCluster, Cluster, NoGatewayError, StatusError, WaitTimeoutError, connect, connect_async
from kruntimes.endpoints import Endpoints, Server, find
from kruntimes.requests import Request, resource_path, session_socket
from kruntimes.runs import name_for_key

WAITS = 150


@pytest.fixture(scope="module")
def both() -> Endpoints:
    return find(None, None, None, None, None, None)


@pytest.fixture(params=["API server", "gateway"])
def one(both: Endpoints, request: pytest.FixtureRequest) -> Endpoints:
    return replace(both, api=None) if request.param == "gateway" else replace(both, known_gateway=None)


def test_nothing_needs_the_gateway(both: Endpoints, tmp_path: Path) -> None:
    with Cluster(replace(both, known_gateway=None)) as cluster:
        task = cluster.run_task("bash", 'echo hello; seq 300000 > "$KRUNTIME_ARTIFACTS_DIR/n"; touch "$KRUNTIME_ARTIFACTS_DIR/empty"')
        for name in ("n", "empty"):
            cluster.download_task_artifact(task.name, name, tmp_path / name)
        assert ((tmp_path / "n").read_text().split()[-1], (tmp_path / "empty").read_text()) == ("300000", "")
        assert [line.message for line in cluster.task_logs(task.name)] == ["hello"]
        assert cluster.call_function("greet", {"name": "Ada"}) == {"hello": "Ada"}
        with cluster.open_session("bash") as session:
            assert session.exec("cat", input="x" * 3_000_000).stdout == "x" * 3_000_000


def test_an_impersonating_client_never_uses_the_gateway(both: Endpoints) -> None:
    assert both.api is not None
    with Cluster(replace(both, api=replace(both.api, impersonation=(("impersonate-user", "ada"),)))) as cluster:
        # The local API server rejects impersonation, so any success would have come from the gateway.
        with pytest.raises(StatusError, match="impersonation is not supported by the local cluster"):
            cluster.call_function("greet", {"name": "Ada"})
        with pytest.raises(StatusError, match="impersonation is not supported by the local cluster"):
            cluster._api.socket(session_socket("default", "a"), "v1.sessions.kruntimes.io")
        with pytest.raises(NoGatewayError, match="cannot impersonate"):
            cluster._api.json(Request("GET", "/v1/namespaces/default/tasks/a"))


@pytest.fixture(params=[403, 404, 503])
def without_extension_api(request: pytest.FixtureRequest) -> Iterator[Server]:
    class Unavailable(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.wfile.write(f"HTTP/1.1 {request.param} X\r\ncontent-length: 0\r\n\r\n".encode())

    with listening(Unavailable) as port:
        yield Server(f"http://127.0.0.1:{port}", False, dict)


def test_a_session_falls_back_to_the_gateway(both: Endpoints, without_extension_api: Server) -> None:
    with Cluster(both) as cluster, cluster.open_session("bash") as session, Cluster(replace(both, api=without_extension_api)) as other:
        socket = other._api.socket(session_socket("default", session.name), "v1.sessions.kruntimes.io")
        assert socket.subprotocol == "v1.sessions.kruntimes.io"
        socket.close()


def test_many_waits_share_a_watch(one: Endpoints) -> None:
    async def main() -> None:
        async with AsyncCluster(one) as cluster:
            tasks = [await cluster.submit_task("bash", "sleep 600") for _ in range(3)]
            waits = [asyncio.create_task(cluster.wait_for_task(tasks[at % 3].name)) for at in range(WAITS)]
            while sum(len(queues) for watch in cluster._api._shared.values() for queues in watch._subscribers.values()) < WAITS - 24:
                assert not any(wait.done() for wait in waits)
                await asyncio.sleep(0.02)
            with pytest.raises(WaitTimeoutError, match="is still"):
                await cluster.wait_for_task(tasks[0].name, timeout_seconds=0.05)
            for task in tasks:
                await cluster.cancel_task(task.name)
            assert {task.phase for task in await asyncio.gather(*waits)} == {"Cancelled"}
            assert cluster._api._shared["runs"].has_ended

    asyncio.run(asyncio.wait_for(main(), 120))


def test_threads_share_a_watch_and_learn_of_a_deletion(both: Endpoints) -> None:
    before = set(threading.enumerate())
    with Cluster(both) as cluster, ThreadPoolExecutor(WAITS) as pool:
        name = cluster.submit_task("bash", "sleep 600").name
        waits = [pool.submit(cluster._api.wait_for, "runs", name, lambda _: False, 120) for _ in range(WAITS)]
        while not cluster._api._shared:
            sleep(0.02)
        cluster._api.json(Request("DELETE", resource_path("default", "runs", name)))
        assert {getattr(wait.exception(), "code", None) for wait in waits} == {404}
    for thread in set(threading.enumerate()) - before:
        thread.join(20)
        assert not thread.is_alive()


def test_cancelling_run_cancels_the_task_but_cancelling_a_wait_does_not(one: Endpoints) -> None:
    async def main() -> None:
        async with AsyncCluster(one) as cluster:
            labels = {"test": uuid4().hex}
            running = asyncio.create_task(cluster.run_task("bash", "sleep 600", labels=labels))
            while not (found := await cluster.list_tasks(labels=labels)):
                await asyncio.sleep(0.02)
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(cluster.wait_for_task(found[0].name), 0.05)
            assert not (await cluster.get_task(found[0].name)).done
            running.cancel()
            with pytest.raises(asyncio.CancelledError):
                await running
            assert (await cluster.wait_for_task(found[0].name, timeout_seconds=60)).phase == "Cancelled"

    asyncio.run(main())


@pytest.mark.parametrize(
    "call", ["kruntimes.connect().run_task('bash', 'sleep 600', key=KEY)", "asyncio.run(kruntimes.connect_async().run_task('bash', 'sleep 600', key=KEY))"]
)
def test_ctrl_c_cancels_the_task(call: str) -> None:
    key = uuid4().hex
    # A process that a shell starts in the background ignores SIGINT.
    program = f"import asyncio, kruntimes, signal; signal.signal(signal.SIGINT, signal.default_int_handler); KEY = {key!r}; {call}"
    with connect() as cluster, subprocess.Popen([sys.executable, "-c", program], stderr=subprocess.PIPE, text=True) as child:
        name = name_for_key("task", key)
        while name not in [task.name for task in cluster.list_tasks()]:
            assert child.poll() is None
            sleep(0.05)
        child.send_signal(signal.SIGINT)
        assert "KeyboardInterrupt" in child.communicate(timeout=60)[1]
        assert cluster.wait_for_task(name, timeout_seconds=60).phase == "Cancelled"


def test_a_session_opens_with_or_without_await() -> None:
    async def main() -> None:
        async with connect_async() as cluster:
            async with cluster.open_session("bash") as first, await cluster.open_session("bash") as second:
                assert (await first.exec("echo 1")).stdout + (await second.exec("echo 2")).stdout == "1\n2\n"
            third = await asyncio.create_task(cluster.open_session("bash"))
            await third.close()
            for session in (first, second, third):
                assert (await cluster.wait_for_task(session.name, timeout_seconds=60)).succeeded

    asyncio.run(main())
