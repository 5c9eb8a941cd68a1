"""The methods of a cluster that run tasks."""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from contextlib import aclosing
from typing import Any, Literal

from .aio_api import AsyncFeature
from .aio_concurrency import uninterrupted
from .aio_objects import list_all
from .aio_runs import abandon_run, cancel_run, create_run, follow_run, get_run
from .arguments import duration_of, seconds
from .errors import TaskFailedError, WaitTimeoutError
from .models import Task
from .runs import digest_of, name_for_key, task_of_run, task_spec
from .settings import Amounts, Variables, with_resources

STEP_LABEL = "workflows.kruntimes.io/workflow-run-uid"


class AsyncTaskMethods(AsyncFeature):
    async def run_task(
        self,
        runtime: str,
        script: str | None = None,
        *,
        args: Sequence[str] = (),
        env: Mapping[str, str] | Variables | None = None,
        timeout_seconds: float | None = None,
        isolation: Literal["Pod"] | None = None,
        requests: Amounts | None = None,
        limits: Amounts | None = None,
        spec: Mapping[str, Any] | None = None,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        key: str | None = None,
        check: bool = False,
    ) -> Task:
        """Runs a task and waits for it to finish. The arguments are the same as for `submit_task`.

        A task that fails is returned, or raises `TaskFailedError` if you set `check`. Cancelling the call, or pressing
        Ctrl-C, cancels the task.
        """
        whole = _spec(runtime, script, args, env, timeout_seconds, isolation, with_resources(spec, requests, limits))
        key, task = key or uuid.uuid4().hex, None
        try:
            task = await create_run(self._api, "task", whole, key, name, labels, annotations)
            task = await self.wait_for_task(task.name)
        except BaseException as error:
            if not isinstance(error, Exception):
                # Until the server has responded, a name that the caller chose may belong to somebody else's task.
                digest = digest_of([whole, key]) if task is None and name is not None else None
                await uninterrupted(abandon_run, self._api, name or name_for_key("task", key), task is None, digest)
            raise
        if check and not task.succeeded:
            raise TaskFailedError(task)
        return task

    async def submit_task(
        self,
        runtime: str,
        script: str | None = None,
        *,
        args: Sequence[str] = (),
        env: Mapping[str, str] | Variables | None = None,
        timeout_seconds: float | None = None,
        isolation: Literal["Pod"] | None = None,
        requests: Amounts | None = None,
        limits: Amounts | None = None,
        spec: Mapping[str, Any] | None = None,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Task:
        """Submits a task to a Runtime, and returns without waiting for it to finish.

        Pass the source code in `script` and its arguments in `args`, or only a command in `args`. `env` sets environment
        variables. After `timeout_seconds`, the task ends as `Timeout`. `isolation="Pod"` runs it on an isolated Pod, and
        `spec` sets any other field of the Run's spec. `key` is an idempotency key: if you submit a task again with the same
        key, it runs only once.

        To read a Secret or a ConfigMap that the Runtime lists, use a value such as
        `{"valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}}` in `env`. `requests` reserves amounts of the Runtime's
        capacity, such as `{"memory": "2Gi"}`. `limits` sets the `memory`, `disk` and `processes` that the program can use.

        Raises `StatusError` with the code 404 if the Runtime does not exist, or 422 if fields are invalid.
        """
        whole = _spec(runtime, script, args, env, timeout_seconds, isolation, with_resources(spec, requests, limits))
        return await create_run(self._api, "task", whole, key or uuid.uuid4().hex, name, labels, annotations)

    async def get_task(self, name: str) -> Task:
        """Returns the current state of a task."""
        return await get_run(self._api, "task", name)

    async def list_tasks(self, *, labels: Mapping[str, str] | None = None) -> list[Task]:
        """Lists the tasks that have all these labels, oldest first. The steps of workflows are not included."""
        return [
            task_of_run(run)
            for run in await list_all(self._api, "runs", labels)
            if not run["spec"].get("mode", {}).keys() - {"task"} and STEP_LABEL not in run["metadata"].get("labels", {})
        ]

    async def wait_for_task(self, name: str, *, timeout_seconds: float | None = None) -> Task:
        """Waits for a task to finish, successfully or not. You can wait for any number of tasks at the same time.

        Raises `WaitTimeoutError` after `timeout_seconds`, and `StatusError` with the code 404 if the task is deleted.
        Neither the timeout nor cancelling the call cancels the task.
        """
        async with aclosing(follow_run(self._api, "task", name, seconds("timeout_seconds", timeout_seconds))) as states:
            async for task in states:
                if task.done:
                    return task
        raise WaitTimeoutError(f"task {name} is still {task.phase} after {timeout_seconds} s")

    async def cancel_task(self, name: str, *, message: str | None = None) -> Task:
        """Requests cancellation of a task, without waiting for it to stop. This has no effect on a finished task."""
        return await cancel_run(self._api, name, message)


def _spec(
    runtime: str,
    script: str | None,
    args: Sequence[str],
    env: Variables | None,
    timeout_seconds: float | None,
    isolation: str | None,
    other: Mapping[str, Any] | None,
) -> dict[str, Any]:
    if isinstance(args, str):
        raise TypeError(f"args is {args!r}, but it must be a list of strings")
    return task_spec(runtime, script, args, env, duration_of("timeout_seconds", timeout_seconds), isolation, other)
