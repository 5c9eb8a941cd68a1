"""Against a cluster: `npm run test:python` starts one and sets KUBECONFIG."""

import asyncio
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from kruntimes import (
    CallError,
    Cluster,
    KruntimesError,
    NotConfiguredError,
    StatusError,
    TaskFailedError,
    TransportError,
    connect,
    connect_async,
)
from kruntimes.endpoints import find

EXAMPLES = Path(__file__).parent.parent / "examples"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with connect() as opened:
        yield opened


@pytest.mark.parametrize(
    ("name", "printed"),
    [
        ("task", "42\n"),
        ("session", "3\n"),
        ("function", "{'hello': 'Ada'}\n"),
        ("together", "20 {'hello': '19'}\n"),
        ("logs", "stdout line 1\nstdout line 2\nstdout line 3\n"),
    ],
)
def test_examples(name: str, printed: str, tmp_path: Path) -> None:
    command = [sys.executable, str(EXAMPLES / f"{name}.py")]
    assert subprocess.run(command, cwd=tmp_path, check=True, capture_output=True, text=True).stdout == printed


def test_a_task_that_fails_says_how(cluster: Cluster) -> None:
    with pytest.raises(TaskFailedError, match="exit code 3") as caught:
        cluster.run_task("bash", 'exit "$CODE"', env={"CODE": "3"}, check=True)
    assert caught.value.task.exit_code == 3


def test_what_is_submitted_again_under_its_key_runs_once(cluster: Cluster) -> None:
    first = cluster.submit_task("bash", args=["true"], key="once")
    assert cluster.submit_task("bash", args=["true"], key="once").name == first.name
    assert cluster.wait_for_task(first.name).succeeded


def test_a_task_can_be_cancelled(cluster: Cluster) -> None:
    name = cluster.submit_task("bash", "sleep 60").name
    cluster.cancel_task(name)
    assert cluster.wait_for_task(name).phase == "Cancelled"


def test_a_call_that_fails_has_the_trace_of_the_handler(cluster: Cluster) -> None:
    with pytest.raises(CallError, match="KeyError") as caught:
        cluster.call_function("greet", {})
    assert caught.value.reason == "HandlerFailed"
    assert 'event["name"]' in str(caught.value)


def test_refusals_tell_what_is_wrong(cluster: Cluster, tmp_path: Path) -> None:
    with pytest.raises(StatusError, match='function "nothing" not found') as caught:
        cluster.call_function("nothing")
    assert caught.value.code == 404
    task = cluster.run_task("bash", args=["true"])
    with pytest.raises(StatusError, match="has no artifact a"):
        cluster.download_task_artifact(task.name, "a", tmp_path / "a")
    assert list(tmp_path.iterdir()) == []


def test_a_token_and_the_address_of_the_gateway_are_enough(cluster: Cluster, tmp_path: Path) -> None:
    endpoints = find(None, None, None, None, None, None)
    token = endpoints.gateway.headers()["authorization"].removeprefix("Bearer ")
    ca_file = tmp_path / "ca.crt"
    ca_file.write_text(os.environ["KRUNTIMES_TEST_CA"])
    with connect(gateway=endpoints.gateway.url, token=token, ca=str(ca_file)) as other:
        assert other.call_function("greet", {"name": "Ada"}) == {"hello": "Ada"}
        with pytest.raises(NotConfiguredError, match="krt logs"):
            next(iter(other.task_logs("greet")))
    with connect(gateway=endpoints.gateway.url, token="wrong", ca=str(ca_file)) as unauthorized, pytest.raises(StatusError) as caught:
        unauthorized.call_function("greet")
    assert caught.value.code == 401


def test_what_cannot_be_reached_is_named() -> None:
    with connect(gateway="https://localhost:1", token="a") as nowhere, pytest.raises(TransportError, match="localhost:1"):
        nowhere.call_function("greet")
    with pytest.raises(KruntimesError, match="kubectl create token"):
        connect(gateway="https://localhost:1")


def test_items_come_one_by_one_in_asynchronous_code() -> None:
    async def items() -> list[object]:
        async with connect_async() as cluster:
            return [item async for item in cluster.stream_function("count", 3)]

    assert asyncio.run(items()) == [{"n": 0}, {"n": 1}, {"n": 2}]


@pytest.mark.parametrize("follow", [True, False])
def test_a_log_is_whole_whatever_its_lines_have(cluster: Cluster, follow: bool) -> None:
    task = cluster.run_task("bash", r"printf 'a\342\200\250b\302\205c\ncaf\351\n'; seq 1200")
    lines = [line.message for line in cluster.task_logs(task.name, follow=follow)]
    assert lines == ["a\u2028b\x85c", "caf\ufffd", *map(str, range(1, 1201))]
