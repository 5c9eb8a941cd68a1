"""The wait for a Pod that needs a new node."""

import pytest

from kruntimes import Cluster, StatusError, retries, sync_logs, sync_transport, sync_uploads
from kruntimes.requests import json_request

from test_responses import NO_AGENT, READABLE, Response, serving

OK: Response = (200, {}, "{}")


@pytest.fixture(autouse=True)
def each_pause_takes_a_minute(monkeypatch: pytest.MonkeyPatch) -> None:
    pauses: list[float] = []
    monkeypatch.setattr(retries, "monotonic", lambda: 60.0 * len(pauses))
    for module in (sync_logs, sync_transport):
        monkeypatch.setattr(module, "sleep", pauses.append)


def upload(cluster: Cluster) -> None:
    cluster._api.retry_timeout = 120
    sync_uploads.upload_sender(cluster._api, "default", "gpu")({})


def test_an_upload_waits_for_a_new_node_and_explains_the_wait(caplog: pytest.LogCaptureFixture) -> None:
    with serving(*[NO_AGENT] * 12, OK) as (cluster, _):
        upload(cluster)
    assert ["waiting for a Pod" in message for message in caplog.messages] == [True]
    with serving(*[NO_AGENT] * 20, OK) as (cluster, _), pytest.raises(StatusError):
        upload(cluster)


def test_a_log_waits_for_a_new_node(caplog: pytest.LogCaptureFixture) -> None:
    with serving(*[NO_AGENT] * 12, *READABLE) as (cluster, _):
        assert [line.message for line in cluster.task_logs("a", follow=False)] == ["a"]
    assert len(caplog.messages) == 1


def test_other_requests_wait_longer_than_the_retry_timeout() -> None:
    with serving(*[NO_AGENT] * 12, OK) as (cluster, paths):
        cluster._api.retry_timeout = 120
        cluster._api.json(json_request("POST", "/apis/results.kruntimes.io/", {}))
    assert len(paths) == 13
