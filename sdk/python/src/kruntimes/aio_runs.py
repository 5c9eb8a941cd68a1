"""Creates, follows and ends the Runs of tasks and sessions, through the API server or the gateway."""

from __future__ import annotations

import math
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from time import monotonic
from typing import Any

from .aio_api import AsyncApi
from .aio_concurrency import sleep
from .aio_objects import read_unless
from .arguments import checked_strings
from .errors import KruntimesError, StatusError
from .models import Task
from .requests import Request, gateway_path, json_request, resource_path
from .runs import DIGEST, Mode, new_run, task_of_run

LONGEST_POLL = 10
"""How many seconds the gateway holds a poll. Envoy's default timeout is 15 seconds, and many load balancers use 30."""
MAX_POLLS = 16
"""Each poll holds a connection to the gateway, so further waits use a watch, which they can share."""


async def create_run(
    api: AsyncApi,
    mode: Mode,
    spec: Mapping[str, Any],
    key: str,
    name: str | None = None,
    labels: Mapping[str, str] | None = None,
    annotations: Mapping[str, str] | None = None,
) -> Task:
    """Creates the Run, or finds the Run that an earlier request with the same key has created."""
    labels, annotations = checked_strings("labels", labels), checked_strings("annotations", annotations)
    if not api.uses_api_server:
        fields = {"name": name, "labels": labels, "annotations": annotations}
        metadata = {field: value for field, value in fields.items() if value}
        body = {**spec, **({"metadata": metadata} if metadata else {})}
        path = gateway_path(api.namespace, f"{mode}s")
        return Task.from_json(await api.json(json_request("POST", path, body, headers={"idempotency-key": key})))
    wanted = new_run(mode, spec, key, name, labels, annotations)
    # The Run would wait indefinitely for a Runtime that does not exist. A user need not have permission to read it.
    await read_unless(api, 403, resource_path(api.namespace, "runtimes", spec["runtime"]))
    path = resource_path(api.namespace, "runs")
    try:
        return task_of_run(await api.json(json_request("POST", path, wanted, params={"fieldValidation": "Strict"})))
    except StatusError as error:
        # The API server checks the quota before the name, and the earlier request may have used up the quota.
        if error.reason != "AlreadyExists" and "exceeded quota" not in str(error):
            raise
        found = await read_unless(api, 404, resource_path(api.namespace, "runs", wanted["metadata"]["name"]))
        if found is not None and found["metadata"].get("annotations", {}).get(DIGEST) == wanted["metadata"]["annotations"][DIGEST]:
            return task_of_run(found)
        if found is None or name is not None:
            raise
    raise StatusError(409, "Conflict", f"the key was already used for a different {mode}; use a new key for each {mode}")


async def get_run(api: AsyncApi, mode: Mode, name: str) -> Task:
    if api.uses_api_server:
        return task_of_run(await api.json(Request("GET", resource_path(api.namespace, "runs", name))))
    return Task.from_json(await api.json(Request("GET", gateway_path(api.namespace, f"{mode}s", name))))


async def follow_run(api: AsyncApi, mode: Mode, name: str, timeout: float | None = None) -> AsyncGenerator[Task, None]:
    """Yields the state of a Run repeatedly, at the latest when a task ends or a session becomes ready.

    The iteration ends after `timeout` seconds.
    """
    deadline = math.inf if timeout is None else monotonic() + timeout
    if api.uses_api_server or len(api.polls) >= MAX_POLLS:
        try:
            async with aclosing(api.watch("runs", name, timeout)) as versions:
                async for run in versions:
                    yield task_of_run(run)
        except TimeoutError:
            return
    # A poll does not end when a reason for waiting appears, so polls are short until a session has a reason.
    max_wait, poll = 1 if mode == "session" else LONGEST_POLL, object()
    api.polls.add(poll)
    try:
        while True:
            seconds = min(max_wait, deadline - monotonic())
            wait = f"{max_wait}s" if seconds == max_wait else f"{max(1, math.ceil(seconds * 1000))}ms"
            task = Task.from_json(await api.json(Request("GET", gateway_path(api.namespace, f"{mode}s", name), {"wait": wait})))
            yield task
            if monotonic() >= deadline:
                return
            if task.reason is not None:
                max_wait = LONGEST_POLL
    finally:
        api.polls.discard(poll)


async def cancel_run(api: AsyncApi, name: str, message: str | None = None) -> Task:
    """Requests cancellation, unless the Run has ended."""
    if not api.uses_api_server and message is None:
        return Task.from_json(await api.json(Request("DELETE", gateway_path(api.namespace, "tasks", name))))
    return await _terminate(api, name, {"mode": "Immediate", **({} if message is None else {"message": message})})


async def drain_run(api: AsyncApi, name: str) -> Task:
    """Lets a session finish its operations and end, unless it is already ending."""
    if not api.uses_api_server:
        return Task.from_json(await api.json(Request("DELETE", gateway_path(api.namespace, "sessions", name))))
    return await _terminate(api, name, {"mode": "Drain"})


async def abandon_run(api: AsyncApi, name: str, may_be_in_flight: bool = False, digest: str | None = None) -> None:
    """Cancels a Run that nobody waits for any longer. It neither retries nor fails, because an error is being raised.

    With `digest`, it cancels the Run only if the request with that digest has created it.
    """
    for pause in (0.25, 0.75, None) if may_be_in_flight else (None,):
        try:
            if digest is not None:
                run = await api.json_once(Request("GET", resource_path(api.namespace, "runs", name)))
                if run["metadata"].get("annotations", {}).get(DIGEST) != digest:
                    return
            if api.uses_api_server:
                await _terminate(api, name, {"mode": "Immediate", "message": "the client stopped waiting"}, retry=False)
            else:
                await api.json_once(Request("DELETE", gateway_path(api.namespace, "tasks", name)))
            return
        except KruntimesError as error:
            # The server may still be handling the interrupted request that creates the Run.
            if pause is None or not (isinstance(error, StatusError) and error.code == 404):
                return
            await sleep(pause)


async def _terminate(api: AsyncApi, name: str, termination: Mapping[str, str], retry: bool = True) -> Task:
    send, path = api.json if retry else api.json_once, resource_path(api.namespace, "runs", name)
    run = await send(Request("GET", path))
    if task_of_run(run).done or (termination["mode"] == "Drain" and "termination" in run["spec"]):
        return task_of_run(run)
    return task_of_run(await send(json_request("PATCH", path, {"spec": {"termination": termination}})))
