"""Both clients behind Debian's nginx. test/support/nginx.sh describes the paths."""

import asyncio
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

from kruntimes import AsyncCluster, Cluster
from kruntimes.endpoints import Endpoints, Server, find

NGINX = Path(__file__).parents[3] / "test/support/nginx.sh"


def gateway_at(url: str, token: str) -> Endpoints:
    """`connect` requires TLS, which this nginx does not have."""
    return Endpoints(Server(url, False, lambda: {"authorization": f"Bearer {token}"}), None, "default")


@pytest.fixture(scope="module")
def token() -> str:
    return find(None, None, None, None, None, None).gateway.headers()["authorization"].split()[1]


@pytest.fixture(scope="module")
def url() -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with subprocess.Popen([NGINX, find(None, None, None, None, None, None).gateway.url, str(port)]) as nginx:
        try:
            while True:
                assert nginx.poll() is None
                with suppress(httpx.ConnectError):
                    httpx.get(f"http://127.0.0.1:{port}/healthz").raise_for_status()
                    break
                time.sleep(0.02)
            yield f"http://127.0.0.1:{port}"
        finally:
            nginx.terminate()


def test_an_artifact_that_nginx_compresses_is_verified(url: str, token: str, tmp_path: Path) -> None:
    with Cluster(gateway_at(url, token)) as cluster:
        task = cluster.run_task("bash", 'seq 1000 > "$KRUNTIME_ARTIFACTS_DIR/page.html"')
        cluster.download_task_artifact(task.name, "page.html", tmp_path / "page.html")
    assert (tmp_path / "page.html").read_text().split() == [str(n) for n in range(1, 1001)]
    path = f"/v1/namespaces/default/tasks/{task.name}/artifacts/page.html"
    assert httpx.get(url + path, headers={"authorization": f"Bearer {token}"}).headers["etag"].startswith("W/")


def test_a_task_outlives_the_timeout_of_the_proxy(url: str, token: str) -> None:
    async def run_async() -> bool:
        async with AsyncCluster(gateway_at(f"{url}/impatient", token)) as cluster:
            return (await cluster.run_task("bash", "sleep 2")).succeeded

    assert asyncio.run(run_async())
    with Cluster(gateway_at(f"{url}/impatient", token)) as cluster:
        assert cluster.run_task("bash", "sleep 2").succeeded


def test_calls_streams_and_sessions(url: str, token: str) -> None:
    with Cluster(gateway_at(url, token)) as cluster:
        assert cluster.call_function("greet", {"name": "Ada"}) == {"hello": "Ada"}
        assert list(cluster.stream_function("count", 2)) == [{"n": 0}, {"n": 1}]
    with Cluster(gateway_at(f"{url}/documented", token)) as cluster, cluster.open_session("bash") as session:
        assert session.exec("echo hello").stdout == "hello\n"
