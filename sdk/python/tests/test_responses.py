"""Responses from proxies and restarting servers, which a healthy cluster does not send."""

import hashlib
import json
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread

import httpx
import pytest

from kruntimes import Cluster, StatusError, sync_logs
from kruntimes.endpoints import Endpoints, Server
from kruntimes.errors import ArtifactNotReadableError, NoAgentError
from kruntimes.functions import ApiServerFunctions
from kruntimes.models import LogLine
from kruntimes.requests import Request

Response = tuple[int, dict[str, str], str]


@contextmanager
def serving(*responses: Response) -> Iterator[tuple[Cluster, list[str]]]:
    paths: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            code, headers, body = responses[len(paths)]
            paths.append(self.path)
            self.send_response(code)
            for header in headers.items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body.encode())
            if "stays-open" in headers:
                self.rfile.read()

        do_POST = do_PATCH = do_GET

    with HTTPServer(("127.0.0.1", 0), Handler) as http:
        Thread(target=http.serve_forever, args=[0.01]).start()
        server = Server(url=f"http://127.0.0.1:{http.server_port}", verify=True, headers=dict)
        try:
            with Cluster(Endpoints(known_gateway=server, api=server, namespace="functions"), retry_timeout=0) as cluster:
                yield cluster, paths
        finally:
            http.shutdown()


@pytest.mark.parametrize(
    ("kind", "body", "value", "items"),
    [
        ("application/x-ndjson", '"a\u2028b"\n\n2', ["a\u2028b", 2], ["a\u2028b", 2]),
        ("Application/JSON ; charset=utf-8", "[\n1\n]", [1], [[1]]),
        ("application/json", "", None, []),
        ("text/plain", "a", "a", ["a"]),
        ("application/octet-stream", "a", b"a", [b"a"]),
    ],
)
def test_an_answer_as_a_value_and_as_items(kind: str, body: str, value: object, items: list[object]) -> None:
    response = (200, {"content-type": kind, "kruntimes-call-id": "1"}, body)
    with serving(response, response) as (cluster, _):
        assert (cluster.call_function("f"), list(cluster.stream_function("f"))) == (value, items)


@pytest.mark.parametrize("code", [302, 502])
def test_the_page_of_a_proxy_is_no_answer(code: int) -> None:
    page = (code, {"content-type": "text/html"}, "<html>")
    with serving(page, page) as (cluster, _):
        for method in (cluster.call_function, cluster.get_task):
            with pytest.raises(StatusError, match=str(code)):
                method("a")


def record(name: str) -> str:
    return json.dumps({"stream": "stdout", "message": name, "cursor": name}) + "\n"


def sent_away(code: int) -> str:
    return json.dumps({"stream": "system", "message": "away", "status": {"code": code, "message": "away"}}) + "\n"


def test_a_log_goes_on_where_it_was_sent_away_or_broke() -> None:
    broken = (200, {"content-length": "9999"}, record("b") + '{"str')
    with serving((200, {}, record("a") + sent_away(429)), (503, {}, ""), broken, (200, {}, record("c"))) as (cluster, paths):
        assert [line.message for line in cluster.task_logs("a")] == ["a", "b", "c"]
    assert [path.split("cursor=")[1] for path in paths] == ["start", "a", "a", "b"]


@pytest.mark.parametrize("follow", [True, False])
def test_a_stored_log_is_read_when_an_agent_has_started(follow: bool) -> None:
    no_agent: Response = (503, {}, json.dumps({"reason": "ServiceUnavailable", "details": {"causes": [{"reason": "NoAgent"}]}}))
    pages = [json.dumps({"items": items, "cursor": "a"}) for items in ([json.loads(record("a"))], [])]
    with serving(no_agent, no_agent, *[(200, {}, body) for body in ([record("a")] if follow else pages)]) as (cluster, _):
        assert [line.message for line in cluster.task_logs("a", follow=follow)] == ["a"]


NO_AGENT: Response = (503, {}, json.dumps({"message": "no agent", "details": {"causes": [{"reason": "NoAgent"}]}}))
READABLE: list[Response] = [(200, {}, json.dumps({"items": items, "cursor": "a"})) for items in ([json.loads(record("a"))], [])]


def test_steps_without_an_agent_share_one_wait_and_do_not_hide_other_steps() -> None:
    steps = [{"name": name, "runName": name, "phase": "Succeeded"} for name in ("first", "second", "healthy")]
    run = {"metadata": {"name": "ci", "uid": "u"}, "status": {"phase": "Succeeded", "jobs": {"build": {"steps": steps}}}}
    with serving((200, {}, json.dumps(run)), NO_AGENT, NO_AGENT, NO_AGENT, *READABLE) as (cluster, paths):
        messages = [line.message for line in cluster.workflow_run_logs("ci")]
    assert ["no agent" in message for message in messages] == [True, True, False]
    assert sum("/second/" in path for path in paths) == 1


def test_the_log_of_a_queued_step_is_not_polled() -> None:
    def run(phase: str, **job: str) -> Response:
        jobs = {"build": {"steps": [{"name": "test", "runName": "test", "phase": phase}], **job}}
        return 200, {}, json.dumps({"metadata": {"name": "ci", "uid": "u"}, "status": {"phase": phase, "jobs": jobs}})

    with serving(run("Running", queuedSince="2026-01-01T00:00:00Z"), run("Succeeded"), *READABLE) as (cluster, paths):
        assert [line.message for line in cluster.workflow_run_logs("ci")] == ["a"]
    assert ["/log" in path for path in paths] == [False, False, True, True]


def test_replicas_without_an_agent_share_one_wait_and_do_not_hide_other_replicas() -> None:
    steps = ApiServerFunctions("functions")._read_past_logs(["first", "second", "healthy"], {}, lines := list[LogLine]())
    error = NoAgentError(503, "ServiceUnavailable", "no agent")
    sent = [next(steps), steps.throw(error), steps.throw(error)]
    with pytest.raises(StopIteration) as end:
        for _, _, page in READABLE:
            steps.send(json.loads(page))
    assert [isinstance(request, Request) and request.awaits_agent for request in sent] == [True, False, False]
    assert [line.message for line in lines] == ["a"]
    assert "2 earlier replicas are not available" in end.value.value[0].message


def test_a_silent_log_is_reopened_at_its_cursor(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sync_logs, "IDLE_TIMEOUT", httpx.Timeout(10, read=0.5))
    with serving((200, {"stays-open": "1"}, record("a")), (200, {}, record("b"))) as (cluster, paths):
        assert [line.message for line in cluster.task_logs("a")] == ["a", "b"]
    assert [path.split("cursor=")[1] for path in paths] == ["start", "a"]


@pytest.mark.parametrize("response", [(200, {}, record("a") + sent_away(403)), (503, {}, "")])
def test_a_log_that_is_rejected_or_unavailable_is_an_error(response: Response) -> None:
    with serving(response) as (cluster, _), pytest.raises(StatusError):
        list(cluster.task_logs("a"))


def run_with(content: str) -> Response:
    ref = {"name": "a b", "digest": f"sha256:{hashlib.sha256(content.encode()).hexdigest()}"}
    return (200, {}, json.dumps({"status": {"artifactRefs": [ref]}}))


def test_a_download_through_the_api_server_resumes(tmp_path: Path) -> None:
    with serving(run_with("hello"), (200, {"content-length": "5"}, "hel"), (206, {}, "lo")) as (cluster, paths):
        cluster.download_task_artifact("task", "a b", tmp_path / "a")
    assert (tmp_path / "a").read_text() == "hello"
    assert paths[1:] == ["/apis/artifacts.kruntimes.io/v1alpha1/namespaces/functions/runs/task/proxy/a%20b"] * 2


def test_a_download_fails_if_no_agent_starts(tmp_path: Path) -> None:
    with serving(run_with("hello"), NO_AGENT) as (cluster, _), pytest.raises(ArtifactNotReadableError, match="no agent"):
        cluster.download_task_artifact("task", "a b", tmp_path / "a")
