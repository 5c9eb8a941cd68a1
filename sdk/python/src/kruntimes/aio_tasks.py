"""The methods of a cluster that run tasks."""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from contextlib import aclosing
from typing import Any

from .aio_api import AsyncFeature
from .aio_concurrency import uninterrupted
from .aio_runs import abandon_run, cancel_run, create_run, follow_run, get_run
from .arguments import checked_env, duration
from .errors import TaskFailedError
from .models import Task
from .runs import name_for_key


class AsyncTaskMethods(AsyncFeature):
    async def run(
        self,
        runtime: str,
        script: str | None = None,
        *,
        args: Sequence[str] = (),
        env: Mapping[str, str] | None = None,
        timeout: str | None = None,
        key: str | None = None,
    ) -> Task:
        """Runs a task and waits for it to finish. The arguments are the same as for `submit`.

        Raises `TaskFailedError` if the task does not succeed. Cancelling the call, or pressing Ctrl-C, cancels the task.
        """
        task = await self._run_task(_spec(runtime, script, args, env, timeout), key)
        if not task.succeeded:
            raise TaskFailedError(task)
        return task

    async def submit(
        self,
        runtime: str,
        script: str | None = None,
        *,
        args: Sequence[str] = (),
        env: Mapping[str, str] | None = None,
        timeout: str | None = None,
        key: str | None = None,
    ) -> Task:
        """Submits a task to a Runtime, and returns without waiting for it to finish.

        Pass either the source code in `script` or a command in `args`. `env` sets environment variables, and
        `timeout` is a duration such as `"5m"`. `key` is an idempotency key: if you submit a task again with the
        same key, it runs only once.
        """
        spec = _spec(runtime, script, args, env, timeout)
        return await create_run(self._api, "task", spec, key or uuid.uuid4().hex)

    async def task(self, name: str) -> Task:
        """Returns the current state of a task."""
        return await get_run(self._api, "task", name)

    async def wait(self, name: str) -> Task:
        """Waits for a task to finish, and returns it. A task that fails does not raise an error; check its `phase`."""
        async with aclosing(follow_run(self._api, "task", name)) as states:
            while not (task := await anext(states)).done:
                pass
            return task

    async def cancel(self, name: str) -> Task:
        """Requests cancellation of a task. This method does not wait for the task to stop."""
        return await cancel_run(self._api, name)

    async def _run_task(self, spec: dict[str, Any], key: str | None) -> Task:
        key, task = key or uuid.uuid4().hex, None
        try:
            task = await create_run(self._api, "task", spec, key)
            return await self.wait(task.name)
        except BaseException as error:
            if not isinstance(error, Exception):
                await uninterrupted(abandon_run, self._api, name_for_key("task", key), task is None)
            raise


def _spec(
    runtime: str, script: str | None, args: Sequence[str], env: Mapping[str, str] | None, timeout: str | None
) -> dict[str, Any]:
    spec: dict[str, Any] = {"runtime": runtime}
    if script is not None:
        spec["source"] = {"inline": script}
    if args:
        spec["mode"] = {"task": {"args": list(args)}}
    if env:
        spec["env"] = [{"name": name, "value": value} for name, value in checked_env(env).items()]
    if timeout is not None:
        spec["timeout"] = duration(timeout)
    return spec
