"""Both clients against a server that fails as proxies and restarting gateways do."""

import asyncio
import hashlib
import json
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from typing import Any

import pytest

from kruntimes import AsyncCluster, Cluster, KruntimesError, StatusError, TransportError
from kruntimes.retries import RETRY_TIMEOUT
from kruntimes.servers import Endpoints, Server

Response = tuple[int, dict[str, str], str]
Client = Callable[..., Any]
"""Calls a method of a new client: `client(url, "run_task", "bash")`."""

HANG_UP: Response = (0, {}, "")
FAILURES = [(429, {}, ""), (504, {}, "<html>"), HANG_UP, (200, {"content-length": "99"}, '{"na')]
DIGEST = f"sha256:{hashlib.sha256(b'whole').hexdigest()}"


def gateway_at(url: str) -> Endpoints:
    """`connect` requires TLS."""
    return Endpoints(Server(url, False, dict), None, "default")


def call_sync(url: str, method: str, *args: object, retry_timeout_seconds: float = RETRY_TIMEOUT) -> Any:
    with Cluster(gateway_at(url), retry_timeout_seconds) as cluster:
        return getattr(cluster, method)(*args)


def call_async(url: str, method: str, *args: object, retry_timeout_seconds: float = RETRY_TIMEOUT) -> Any:
    async def main() -> Any:
        async with AsyncCluster(gateway_at(url), retry_timeout_seconds) as cluster:
            return await getattr(cluster, method)(*args)

    return asyncio.run(main())


pytestmark = pytest.mark.parametrize("client", [call_sync, call_async])


@contextmanager
def serving(*responses: Response) -> Iterator[tuple[str, list[str], set[str]]]:
    """Yields the address, the requests so far, and their idempotency keys."""
    seen: list[str] = []
    keys: set[str] = set()

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.rfile.read(int(self.headers.get("content-length", 0)))
            code, headers, body = responses[len(seen)]
            seen.append(f"{self.command} {self.path.removeprefix('/v1/namespaces/default')}")
            keys.update(self.headers.get_all("idempotency-key", []))
            if code == 0:
                return
            self.send_response(code)
            for header in headers.items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body.encode())

        do_POST = do_GET

    with HTTPServer(("127.0.0.1", 0), Handler) as http:
        Thread(target=http.serve_forever, args=[0.01]).start()
        try:
            yield f"http://127.0.0.1:{http.server_port}", seen, keys
        finally:
            http.shutdown()


def task(phase: str, **fields: object) -> Response:
    return 200, {}, json.dumps({"name": "a", "namespace": "default", "phase": phase, "done": phase == "Succeeded", **fields})


@pytest.mark.parametrize("failure", FAILURES)
def test_a_task_is_submitted_with_the_same_key_and_polled_again(client: Client, failure: Response) -> None:
    with serving(failure, task("Pending"), failure, task("Succeeded")) as (url, seen, keys):
        assert client(url, "run_task", "bash").succeeded
    assert (seen, len(keys)) == (["POST /tasks", "POST /tasks", "GET /tasks/a?wait=10s", "GET /tasks/a"], 1)


def test_a_session_is_opened_with_the_same_key(client: Client) -> None:
    with serving(HANG_UP, task("Ready")) as (url, seen, keys):
        assert client(url, "open_session", "bash").name == "a"
    assert (len(seen), len(keys)) == (2, 1)


@pytest.mark.parametrize("failure", FAILURES)
def test_a_function_call_is_never_repeated(client: Client, failure: Response) -> None:
    with serving(failure, task("Succeeded")) as (url, seen, _), pytest.raises(KruntimesError):
        client(url, "call_function", "f")
    assert seen == ["POST /functions/f/call"]


@pytest.mark.parametrize(("failure", "timeout"), [((403, {}, ""), 120), ((503, {}, ""), 0), ((429, {"retry-after": "121"}, ""), 120)])
def test_a_lasting_error_or_a_pause_beyond_the_timeout_is_raised(client: Client, failure: Response, timeout: int) -> None:
    with serving(failure, task("Succeeded")) as (url, _, _), pytest.raises(StatusError, match=str(failure[0])):
        client(url, "get_task", "a", retry_timeout_seconds=timeout)


def test_a_gateway_that_was_never_reached_is_an_error(client: Client) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(TransportError):
            client(f"http://127.0.0.1:{closed.getsockname()[1]}", "get_task", "a", retry_timeout_seconds=0.5)


@pytest.mark.parametrize("headers", [{"etag": f'W/"{DIGEST}"'}, {"etag": f'"{DIGEST}-gzip"'}, {}])
def test_a_download_is_retried_and_verified_whatever_became_of_its_etag(
    client: Client, headers: dict[str, str], tmp_path: Path
) -> None:
    stored = task("Succeeded", artifacts=[{"name": "f", "type": "File", "sizeBytes": 5, "digest": DIGEST}])
    with serving((200, {"content-length": "99"}, "broken off"), (200, headers, "whole"), stored) as (url, _, _):
        client(url, "download_task_artifact", "a", "f", tmp_path / "f")
    with serving((200, headers, "wrong"), stored) as (url, _, _), pytest.raises(KruntimesError, match="does not match its digest"):
        client(url, "download_task_artifact", "a", "f", tmp_path / "f")
    assert [file.read_text() for file in tmp_path.iterdir()] == ["whole"]


def test_a_download_resumes_for_as_long_as_it_makes_progress(client: Client, tmp_path: Path) -> None:
    broken = {"content-length": "99"}
    with serving((200, broken, "wh"), (206, broken, "ol"), (206, {"etag": f'"{DIGEST}"'}, "e")) as (url, _, _):
        client(url, "download_task_artifact", "a", "f", tmp_path / "f", retry_timeout_seconds=0)
    assert (tmp_path / "f").read_text() == "whole"


def test_a_large_run_whose_pages_are_forbidden_does_not_break_a_list(client: Client) -> None:
    status = {"phase": "Running", "jobs": {}, "jobDetails": {"pages": ["jobs-0"], "recent": "[]"}}
    run = {"metadata": {"name": "a", "namespace": "default", "uid": "u", "creationTimestamp": ""}, "status": status}
    forbidden: Response = (403, {}, json.dumps({"kind": "Status", "code": 403, "reason": "Forbidden", "message": "no"}))
    with serving((200, {}, json.dumps({"metadata": {}, "items": [run]})), forbidden) as (url, _, _):
        assert [found.jobs_incomplete for found in client(url, "list_workflow_runs")] == [True]
