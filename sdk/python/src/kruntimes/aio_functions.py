"""The methods of a cluster that deploy and manage functions."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Literal, TypeVar, cast

from .aio_api import AsyncApi, AsyncFeature
from .aio_concurrency import sleep, to_thread
from .aio_uploads import upload_sender
from .arguments import duration_of, seconds
from .code import read_code, settings_of
from .errors import StatusError
from .functions import ApiServerFunctions, Functions, GatewayFunctions, Steps, scaling_of
from .kept_settings import check_removed, kept_runtime, with_kept_settings
from .models import Function
from .requests import Request
from .settings import Amounts, Variables, with_resources
from .source import PackedFolder, async_source_of

T = TypeVar("T")


class AsyncFunctionMethods(AsyncFeature):
    async def deploy_function(
        self,
        name: str,
        source: str | os.PathLike[str],
        *,
        handler: str = "handle",
        runtime: str | None = None,
        ref: str | None = None,
        git_secret: str | None = None,
        env: Mapping[str, str] | Variables | None = None,
        remove_env: Sequence[str] = (),
        parallelism: int | None = None,
        call_timeout_seconds: float | None = None,
        isolation: Literal["Pod"] | None = None,
        requests: Amounts | None = None,
        limits: Mapping[str, str | int] | None = None,
        replicas: int | None = None,
        min_replicas: int | None = None,
        max_replicas: int | None = None,
        timeout_seconds: float | None = None,
    ) -> Function:
        """Deploys a file, a folder or the URL of a Git repository, and waits until the new code receives all calls.

        `handler` is `FUNCTION` or `FILE.FUNCTION`. The default file of a folder is `main`, `index`, `handler` or
        `app`, and its extension selects the default `runtime`. A Git repository requires `runtime`. `ref` is its
        branch, tag or commit, and `git_secret` names a Secret with its credentials. `parallelism` limits the
        concurrent calls of each replica, and `call_timeout_seconds` limits each call. `env`, `isolation`, `requests`
        and `limits` are the same as for `submit_task`, and apply to each replica.

        The function keeps its number of replicas unless you set it, as in `scale_function`. It also keeps the Runtime that you chose,
        the settings that you omit, and its variables, unless `remove_env` names them.

        Raises `FunctionNotReadyError` if the code cannot be loaded, or after `timeout_seconds`. The previous
        revision then keeps serving.
        """
        timeout = seconds("timeout_seconds", timeout_seconds)
        call_timeout = duration_of("call_timeout_seconds", call_timeout_seconds)
        check_removed(remove_env, env or {})
        scaling = scaling_of(replicas, min_replicas, max_replicas)
        before = await perform(self._api, self._functions.latest_spec(name))
        code = await to_thread(read_code, source, handler, runtime or kept_runtime(before), ref, git_secret)
        spec = with_resources({**settings_of(code, env, parallelism, call_timeout, isolation), "source": code.source}, requests, limits)
        if isinstance(code.source, PackedFolder):
            spec["source"] = await async_source_of(code.source, upload_sender(self._api, self.namespace, code.runtime))
        return await perform(self._api, self._functions.deploy(name, with_kept_settings(spec, before, remove_env), scaling, timeout))

    async def get_function(self, name: str) -> Function:
        """Returns the current state of a Function, with its revision history."""
        return await perform(self._api, self._functions.get(name))

    async def list_functions(self) -> list[Function]:
        """Lists the Functions in the namespace."""
        return await perform(self._api, self._functions.list_all())

    async def scale_function(
        self,
        name: str,
        *,
        replicas: int | None = None,
        min_replicas: int | None = None,
        max_replicas: int | None = None,
        timeout_seconds: float | None = None,
    ) -> Function:
        """Sets a fixed number of `replicas` or a range for autoscaling, and waits until the replicas are ready.

        With `min_replicas=0`, an idle function has no replicas, and the next call waits for one. Raises
        `FunctionNotReadyError` if the replicas fail, or after `timeout_seconds`.
        """
        scaling = scaling_of(replicas, min_replicas, max_replicas)
        return await perform(self._api, self._functions.scale(name, scaling, seconds("timeout_seconds", timeout_seconds)))

    async def rollback_function(
        self, name: str, *, revision: int | None = None, timeout_seconds: float | None = None
    ) -> Function:
        """Deploys an earlier revision again, and waits until it receives all calls.

        The default is the newest earlier revision that was deployed successfully. Raises `FunctionNotReadyError` if
        that revision can no longer be loaded, or after `timeout_seconds`.
        """
        timeout = seconds("timeout_seconds", timeout_seconds)
        return await perform(self._api, self._functions.rollback(name, revision, timeout))

    async def delete_function(self, name: str) -> None:
        """Deletes a function. Calls that are in progress finish first."""
        await perform(self._api, self._functions.delete(name))

    @property
    def _functions(self) -> Functions:
        return (ApiServerFunctions if self._api.uses_api_server else GatewayFunctions)(self.namespace)


async def perform(api: AsyncApi, steps: Steps[T]) -> T:
    try:
        step = next(steps)
        while True:
            if not isinstance(step, Request):
                await sleep(step)
                step = next(steps)
                continue
            try:
                response = await api.json(step)
            except StatusError as error:
                step = steps.throw(error)
            else:
                step = steps.send(response)
    except StopIteration as end:
        return cast(T, end.value)
