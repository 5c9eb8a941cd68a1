"""Deploys and manages functions on the cluster that `npm run test:python` starts."""

import asyncio
import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from kruntimes import Cluster, FunctionNotReadyError, StatusError, connect_async
from kruntimes.endpoints import find
from kruntimes.functions import ApiServerFunctions
from kruntimes.kept_settings import kept_runtime, with_kept_settings
from kruntimes.requests import Request, json_request
from kruntimes.settings import env_of


@pytest.fixture(params=["kubeconfig", "gateway"])
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A client that knows only one of the two servers."""
    both = find(None, None, None, None, None, None)
    with Cluster(replace(both, known_gateway=None) if request.param == "kubeconfig" else replace(both, api=None)) as opened:
        yield opened


def handler(directory: Path, body: str) -> Path:
    path = directory / "main.py"
    path.write_text(f"def handle(event){body}\n")
    return path


def test_a_function_is_updated_rolled_back_scaled_and_deleted(cluster: Cluster, tmp_path: Path) -> None:
    cluster.deploy_function("life", handler(tmp_path, ": return 1"), min_replicas=1, max_replicas=3)
    updated = cluster.deploy_function("life", handler(tmp_path, ": return 2"))
    assert (updated.revision, updated.max_replicas, cluster.call_function("life")) == (2, 3, 2)
    with pytest.raises(FunctionNotReadyError, match="SyntaxError") as caught:
        cluster.deploy_function("life", handler(tmp_path, " return 3"))
    assert (caught.value.serving_revision, cluster.call_function("life")) == (2, 2)
    cluster.rollback_function("life", revision=1)
    assert cluster.call_function("life") == 1
    with pytest.raises(StatusError, match="has no revision 9"):
        cluster.rollback_function("life", revision=9)
    scaled = cluster.scale_function("life", replicas=2)
    assert (scaled.ready_replicas, scaled.max_replicas) == (2, 2)
    assert "life" in [one.name for one in cluster.list_functions()]
    cluster.delete_function("life")
    with pytest.raises(StatusError, match="not found"):
        cluster.delete_function("life")


def test_a_deployment_warns_about_the_settings_that_it_removes(cluster: Cluster, tmp_path: Path) -> None:
    cluster.deploy_function("staged", handler(tmp_path, ": return 1"), env={"STAGE": "prod"}, parallelism=2)
    with pytest.raises(FunctionNotReadyError):
        cluster.deploy_function("staged", handler(tmp_path, " return 2"))
    with pytest.warns(UserWarning, match=r"settings: variable STAGE\. "):
        cluster.deploy_function("staged", handler(tmp_path, ": return 2"), parallelism=3, remove_env=["STAGE"])
    cluster.delete_function("staged")


def test_an_isolated_function_is_not_confined(cluster: Cluster, tmp_path: Path) -> None:
    cluster.deploy_function("apart", handler(tmp_path, ": import os; return os.mkdir('../other') or 1"), isolation="Pod")
    assert cluster.call_function("apart") == 1
    cluster.delete_function("apart")


def test_a_deployment_keeps_the_requests(cluster: Cluster, tmp_path: Path) -> None:
    cluster.deploy_function("kept", handler(tmp_path, ": return 1"), requests={"runs": 1})
    cluster.deploy_function("kept", handler(tmp_path, ": return 2"))
    with pytest.warns(UserWarning, match=r"settings: runs request\. "):
        cluster.deploy_function("kept", handler(tmp_path, ": return 2"), requests={})
    cluster.delete_function("kept")


def test_only_a_runtime_that_the_language_does_not_select_is_kept() -> None:
    assert [kept_runtime(before) for before in ({"runtime": "sandboxed"}, {"runtime": "python"}, {})] == ["sandboxed", None, None]


def test_omitted_settings_are_kept() -> None:
    reference = {"valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}}
    env = env_of({"KEPT": reference, "REMOVED": reference, "REPLACED": reference, "PLAIN": "1"})
    limited = {"resources": {"limits": {"memory": "1Gi"}}}
    before = {**limited, "env": env, "priority": 5, "timeout": "1h", "mode": {"function": {"handler": "a.old", "parallelism": 2}}}
    spec = {"env": env_of({"REPLACED": "2"}), "mode": {"function": {"handler": "a.new"}}}
    expected = {**spec, "env": env_of({"KEPT": reference, "REPLACED": "2", "PLAIN": "1"}), "priority": 5, **limited}
    expected["mode"] = {"function": {"handler": "a.new", "parallelism": 2}}
    assert with_kept_settings(spec, before, ["REMOVED"]) == expected


def test_a_folder_replaces_a_function_run(cluster: Cluster, tmp_path: Path) -> None:
    source = {"inlinePath": "a.py", "inline": "def handle(event): return 'run'"}
    spec = {"runtime": "python", "source": source, "mode": {"function": {"handler": "a.handle"}}}
    run = {"apiVersion": "kruntimes.io/v1alpha1", "kind": "Run", "metadata": {"name": "moved"}, "spec": spec}
    with Cluster(find(None, None, None, None, None, None)) as admin:
        admin._api.json(json_request("POST", "/apis/kruntimes.io/v1alpha1/namespaces/default/runs", run))
    (tmp_path / "other.py").write_text("VALUE = 'folder'\n")
    handler(tmp_path, ": return __import__('other').VALUE")
    cluster.deploy_function("moved", tmp_path)
    assert cluster.call_function("moved") == "folder"
    cluster.delete_function("moved")


def test_the_asynchronous_client_deploys_a_folder_and_reads_its_log(tmp_path: Path) -> None:
    handler(tmp_path, ": print('called', event)")

    async def work() -> None:
        async with connect_async() as cluster:
            await cluster.deploy_function("logged", tmp_path, replicas=2)
            await cluster.call_function("logged", 7)
            async for line in cluster.function_logs("logged"):
                if line.message == "called 7":
                    await cluster.delete_function("logged")

    asyncio.run(asyncio.wait_for(work(), 60))


def test_the_log_includes_deleted_replicas(tmp_path: Path) -> None:
    with Cluster(find(None, None, None, None, None, None)) as cluster:
        for version in range(6):
            cluster.deploy_function("history", handler(tmp_path, f": print({version})"))
            cluster.call_function("history")
        assert [line.message for line in cluster.function_logs("history", follow=False)][:5] == list("01234")
        cluster.delete_function("history")


def test_the_log_survives_an_error_and_stops_where_the_logs_are_lost() -> None:
    records = [{"name": f"f-{index}", "endTime": f"{index:04}"} for index in range(1000)]
    opened: list[int] = []

    def respond(request: Request) -> object:
        if not request.path.endswith("/log"):
            return {"items": [], "status": {"pastReplicas": [{"name": "page"}]}, "data": {"replicas": json.dumps(records)}}
        index = int(request.path.split("/")[-2].removeprefix("f-"))
        if index in opened:
            return {"items": []}
        opened.append(index)
        if index not in (997, 999):
            raise StatusError(503 if index == 998 else 409, "", "no log")
        return {"items": [{"stream": "stdout", "message": str(index), "time": str(index)}], "cursor": "end"}

    steps = ApiServerFunctions("default").read_logs("f", {}, with_past=True)
    with pytest.raises(StopIteration) as end:
        step = next(steps)
        while isinstance(step, Request):
            try:
                step = steps.send(respond(step))
            except StatusError as error:
                step = steps.throw(error)
    assert [line.message for line in end.value.value] == ["997", "999", "the logs of 998 earlier replicas are not available: no log"]
    assert len(opened) == 16


def test_a_call_avoids_a_gateway_that_cannot_be_reached() -> None:
    both = find(None, None, None, None, None, None)
    with Cluster(replace(both, known_gateway=replace(both.gateway, url="https://localhost:1"))) as cluster:
        assert list(cluster.stream_function("count", 2)) == [{"n": 0}, {"n": 1}]
