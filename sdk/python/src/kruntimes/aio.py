"""The asynchronous client. `npm run generate` generates `client.py` from this file."""

from __future__ import annotations

import hashlib
import json
import os
import uuid
from asyncio import sleep, to_thread
from time import monotonic
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from types import TracebackType
from typing import Any, TypeVar, cast

import httpx

from . import endpoints, framing, requests
from .aio_session import AsyncSession
from .code import read_code, settings_of
from .errors import KruntimesError, NotConfiguredError, StatusError, TaskFailedError, UnreachableError
from .functions import ApiServerFunctions, GatewayFunctions, Steps, scaling_of
from .models import Function, LogLine, Task, task_of
from .opening import Opening, warn_waiting
from .retries import FIRST_CONTACT_TIMEOUT, RETRY_TIMEOUT, Backoff, is_retryable
from .source import PackedFolder, async_source_of

T = TypeVar("T")

NO_LOGS = (
    "logs are served by the API server, not by the gateway: "
    "connect with a kubeconfig (pip install kruntimes[kubeconfig]), or run `krt logs`"
)
LOG_PAUSES = (0.1, 0.5, 2, *[5] * 24)
"""The delays in seconds between attempts to reopen a log. They add up to two minutes, as in `krt logs`."""
TIMEOUT = httpx.Timeout(10, read=None)
"""There is no read timeout, because each task and function has its own timeout."""
IDLE_TIMEOUT = httpx.Timeout(10, read=45, pool=None)
"""For requests that can be retried: a connection that is silent for this long counts as broken."""
BROKEN_CONNECTION = (httpx.ReadError, httpx.ReadTimeout, httpx.WriteError, httpx.RemoteProtocolError)
"""Errors that can happen only after a connection was established."""
AVOID_GATEWAY = 300
"""How many seconds calls avoid a gateway that could not be used."""


class AsyncCluster:
    """A client for a cluster that runs kruntimes. Create it with `connect_async()`.

    Requests use the permissions of your token or kubeconfig user. Use the client as a context manager, or call
    `close()` when you are done.
    """

    def __init__(self, target: endpoints.Endpoints, retry_timeout: float = RETRY_TIMEOUT) -> None:
        if not retry_timeout >= 0:
            raise ValueError(f"retry_timeout must be 0 or more, but it is {retry_timeout}")
        self._target = target
        self._retry_timeout = retry_timeout
        self._has_connected = False
        self._avoid_gateway_until = 0.0
        self._gateway, self._api = (
            httpx.AsyncClient(base_url=server.url, verify=server.verify, timeout=TIMEOUT) if server else None
            for server in (target.known_gateway, target.api)
        )
        self._functions = (GatewayFunctions if target.api is None else ApiServerFunctions)(target.namespace)

    @property
    def namespace(self) -> str:
        """The namespace in which the client creates and reads objects."""
        return self._target.namespace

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

        Raises `TaskFailedError` if the task does not succeed.
        """
        task = await self.wait((await self.submit(runtime, script, args=args, env=env, timeout=timeout, key=key)).name)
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
        chosen = key or uuid.uuid4().hex
        request = requests.submit(self.namespace, runtime, script, args, env or {}, timeout, chosen)
        return task_of(await self._json(request))

    async def task(self, name: str) -> Task:
        """Returns the current state of a task."""
        return task_of(await self._json(requests.task(self.namespace, name)))

    async def wait(self, name: str) -> Task:
        """Waits for a task to finish, and returns it. A task that fails does not raise an error; check its `phase`."""
        while True:
            task = task_of(await self._json(requests.task(self.namespace, name, wait=True)))
            if task.done:
                return task

    async def cancel(self, name: str) -> Task:
        """Requests cancellation of a task. This method does not wait for the task to stop."""
        return task_of(await self._json(requests.cancel(self.namespace, name)))

    async def open_session(
        self,
        runtime: str,
        *,
        env: Mapping[str, str] | None = None,
        idle_timeout: int = 3600,
        isolated: bool = False,
        open_timeout: float | None = None,
        on_waiting: Callable[[Task], None] = warn_waiting,
    ) -> AsyncSession:
        """Opens a session, which is a sandbox for commands and files, and waits until it is ready.

        The session runs on a warm Pod, or on a dedicated Pod if you set `isolated`. It ends when you leave its
        `with` block, or after `idle_timeout` seconds without an operation. If the session has to wait,
        `on_waiting` is called for each new `reason`; the default logs a warning.

        Raises `SessionOpenTimeoutError` after `open_timeout` seconds, and `SessionEndedError` if the session
        fails to open. An error or an interrupt while you wait cancels the session.
        """
        opening = Opening(open_timeout, on_waiting)
        request = requests.open_session(self.namespace, runtime, env or {}, idle_timeout, isolated, opening.key)
        try:
            while not opening.is_ready(task_of(await self._json(request.waiting(opening.next_wait())))):
                request = requests.session(self.namespace, opening.name)
        except BaseException as error:
            # Otherwise the session would take the next free slot, and nobody would use it.
            if opening.may_exist_after(error):
                with suppress(KruntimesError):
                    await self._json_once(requests.cancel(self.namespace, opening.name))
            raise
        return AsyncSession(opening.name, self._target, self._json)

    async def deploy_function(
        self,
        name: str,
        source: str | os.PathLike[str],
        *,
        handler: str = "handle",
        runtime: str | None = None,
        ref: str | None = None,
        git_secret: str | None = None,
        env: Mapping[str, str] | None = None,
        parallelism: int | None = None,
        call_timeout: str | None = None,
        replicas: int | None = None,
        min_replicas: int | None = None,
        max_replicas: int | None = None,
        timeout: float | None = None,
    ) -> Function:
        """Deploys a file, a folder or the URL of a Git repository, and waits until the new code receives all calls.

        `handler` is `FUNCTION` or `FILE.FUNCTION`. The default file of a folder is `main`, `index`, `handler` or
        `app`, and its extension selects the default `runtime`. A Git repository requires `runtime`. `ref` is its
        branch, tag or commit, and `git_secret` names a Secret with its credentials. `parallelism` limits the
        concurrent calls of each replica, and `call_timeout` is a duration such as `"2m"`. The function keeps its
        number of replicas unless you set it, as in `scale_function`.

        Raises `FunctionNotReadyError` if the code cannot be loaded, or after `timeout` seconds. The previous
        revision then keeps serving.
        """
        scaling = scaling_of(replicas, min_replicas, max_replicas)
        code = await to_thread(read_code, source, handler, runtime, ref, git_secret)
        spec = {**settings_of(code, env, parallelism, call_timeout), "source": code.source}
        if isinstance(code.source, PackedFolder):
            spec["source"] = await async_source_of(
                code.source, lambda body: self._perform(self._functions.upload(code.runtime, body))
            )
        return await self._perform(self._functions.deploy(name, spec, scaling, timeout))

    async def get_function(self, name: str) -> Function:
        """Returns the current state of a Function, with its revision history."""
        return await self._perform(self._functions.get(name))

    async def list_functions(self) -> list[Function]:
        """Lists the Functions in the namespace."""
        return await self._perform(self._functions.list_all())

    async def scale_function(
        self,
        name: str,
        *,
        replicas: int | None = None,
        min_replicas: int | None = None,
        max_replicas: int | None = None,
        timeout: float | None = None,
    ) -> Function:
        """Sets a fixed number of `replicas` or a range for autoscaling, and waits until the replicas are ready.

        With `min_replicas=0`, an idle function has no replicas, and the next call waits for one. Raises
        `FunctionNotReadyError` if the replicas fail, or after `timeout` seconds.
        """
        scaling = scaling_of(replicas, min_replicas, max_replicas)
        return await self._perform(self._functions.scale(name, scaling, timeout))

    async def rollback_function(self, name: str, *, revision: int | None = None, timeout: float | None = None) -> Function:
        """Deploys an earlier revision again, and waits until it receives all calls.

        The default is the newest earlier revision that was deployed successfully. Raises `FunctionNotReadyError` if
        that revision can no longer be loaded, or after `timeout` seconds.
        """
        return await self._perform(self._functions.rollback(name, revision, timeout))

    async def delete_function(self, name: str) -> None:
        """Deletes a function. Calls that are in progress finish first."""
        await self._perform(self._functions.delete(name))

    async def call_function(self, name: str, value: Any = None, *, content_type: str | None = None) -> Any:
        """The same as `call`, under the name that the TypeScript SDK uses."""
        return await self.call(name, value, content_type=content_type)

    def stream_function(self, name: str, value: Any = None, *, content_type: str | None = None) -> AsyncIterator[Any]:
        """The same as `stream`, under the name that the TypeScript SDK uses."""
        return self.stream(name, value, content_type=content_type)

    async def call(self, function: str, value: Any = None, *, content_type: str | None = None) -> Any:
        """Calls a function and returns its response.

        A `bytes` value is sent unchanged, and any other value is sent as JSON. A JSON response is parsed, a text
        response is returned as a string, and any other response is returned as bytes. If the handler yields JSON
        values, the result is a list. With a kubeconfig, the call goes through the gateway if the client can reach it,
        and otherwise through the API server.

        Raises `CallError` if the call fails.
        """
        async with self._call(function, value, content_type) as answer:
            body = unframed(answer)
            await body.aread()
            return requests.answer_of(body)

    async def stream(self, function: str, value: Any = None, *, content_type: str | None = None) -> AsyncIterator[Any]:
        """Calls a streaming function, and yields each item as it arrives.

        Bytes and text arrive in chunks of any size. If you stop iterating, the call is cancelled.
        """
        async with self._call(function, value, content_type) as answer:
            async for item in items_of(unframed(answer)):
                yield item

    async def logs(self, name: str, *, follow: bool = True) -> AsyncIterator[LogLine]:
        """Yields the log lines of a task or function, from the first line. This method requires a kubeconfig.

        By default, it follows the log until the task ends. With `follow=False`, it yields only the existing
        lines. If the connection breaks after the log has started, the log resumes at the same position. Bytes
        that are not valid UTF-8 are replaced with U+FFFD. The log of a Function merges the logs of its replicas,
        and ends when the Function is deleted.
        """
        if not isinstance(self._functions, ApiServerFunctions):
            raise NotConfiguredError(NO_LOGS)
        try:
            async for line in self._run_logs(name, follow):
                yield line
            return
        except StatusError as error:
            cursors: dict[str, str] = {}
            lines = await self._perform(self._functions.read_logs(name, cursors)) if error.code == 404 else None
            if lines is None:
                raise
        while lines is not None:
            for line in lines:
                yield line
            if not follow:
                return
            await sleep(0.5)
            lines = await self._perform(self._functions.read_logs(name, cursors))

    async def _run_logs(self, name: str, follow: bool) -> AsyncIterator[LogLine]:
        cursor, failures, has_begun = "start", 0, False
        while True:
            request = requests.logs(self.namespace, name, follow, cursor)
            try:
                async with self._send(request) as answer:
                    has_begun, is_whole = True, True
                    async for page in pages_of(answer, follow):
                        for line in filter(None, map(requests.log_line, page["items"])):
                            yield line
                        cursor, failures = page.get("cursor") or cursor, 0
                        is_whole = follow or not page["items"]
                if is_whole:
                    return
            except KruntimesError as error:
                if not has_begun or failures == len(LOG_PAUSES) or not is_retryable(error):
                    raise
                await sleep(LOG_PAUSES[failures])
                failures += 1

    async def download(self, task: str, artifact: str, path: str | os.PathLike[str]) -> None:
        """Downloads an artifact of a task to `path`.

        The file appears only after the download is complete and its digest has been verified.
        """
        target = os.fspath(path)
        partial = f"{target}.{uuid.uuid4().hex[:8]}.part"

        async def receive(request: requests.Request) -> tuple[str, str | None]:
            async with self._send(request, timeout=IDLE_TIMEOUT) as answer:
                digest = hashlib.sha256()
                with open(partial, "wb") as file:
                    async for chunk in answer.aiter_bytes():
                        file.write(chunk)
                        digest.update(chunk)
                return f"sha256:{digest.hexdigest()}", requests.digest_in_etag(answer)

        try:
            received, expected = await self._retry(receive, requests.artifact(self.namespace, task, artifact))
            if expected is None:
                stored = await self.task(task)
                expected = next((one.digest for one in stored.artifacts if one.name == artifact), None)
            if received != expected:
                raise KruntimesError(f"artifact {artifact} does not match its digest; download it again")
            os.replace(partial, target)
        finally:
            if os.path.exists(partial):
                os.remove(partial)

    async def close(self) -> None:
        """Closes the client's HTTP connections."""
        for client in (self._gateway, self._api):
            if client is not None:
                await client.aclose()

    async def __aenter__(self) -> AsyncCluster:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.close()

    async def _perform(self, steps: Steps[T]) -> T:
        try:
            step = next(steps)
            while True:
                if not isinstance(step, requests.Request):
                    await sleep(step)
                    step = next(steps)
                    continue
                try:
                    response = await self._json(step)
                except StatusError as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(response)
        except StopIteration as end:
            return cast(T, end.value)

    @asynccontextmanager
    async def _call(self, function: str, value: Any, content_type: str | None) -> AsyncIterator[httpx.Response]:
        request = requests.call(self.namespace, function, value, content_type)
        if self._api is None or (self._gateway is not None and monotonic() >= self._avoid_gateway_until):
            has_started = False
            try:
                async with self._send(request) as answer:
                    has_started = True
                    yield answer
                return
            except KruntimesError as error:
                if self._api is None or has_started or not was_not_sent(error):
                    raise
                self._avoid_gateway_until = monotonic() + AVOID_GATEWAY
        async with self._send(requests.through_api_server(request, self.namespace, function)) as answer:
            yield answer

    async def _json(self, request: requests.Request) -> Any:
        return await self._retry(self._json_once, request)

    async def _json_once(self, request: requests.Request) -> Any:
        async with self._send(request, timeout=IDLE_TIMEOUT) as answer:
            await answer.aread()
            return answer.json()

    async def _retry(self, attempt: Callable[[requests.Request], Awaitable[T]], request: requests.Request) -> T:
        """Repeats a request after a 429, a 5xx or a broken connection. Never use it for a function call."""
        backoff = Backoff()
        while True:
            try:
                return await attempt(request)
            except KruntimesError as error:
                if request.is_for_api_server and isinstance(error, StatusError) and error.reason == "NoAgent":
                    raise  # the upload has to request a Pod first
                is_known = self._has_connected or request.is_for_api_server
                timeout = self._retry_timeout if is_known else min(self._retry_timeout, FIRST_CONTACT_TIMEOUT)
                pause = backoff.pause_after(error, timeout)
                if pause is None:
                    raise
            await sleep(pause)
            request = request.without_wait()

    @asynccontextmanager
    async def _send(self, request: requests.Request, timeout: httpx.Timeout = TIMEOUT) -> AsyncIterator[httpx.Response]:
        to_gateway = not request.is_for_api_server
        client, at = (self._gateway, self._target.gateway) if to_gateway else (self._api, self._target.api)
        if client is None or at is None:
            raise NotConfiguredError(NO_LOGS)
        headers = {**request.headers, **at.headers()}
        try:
            async with client.stream(
                request.method,
                request.path,
                params=dict(request.params),
                headers=headers,
                content=request.content,
                timeout=timeout,
            ) as answer:
                self._has_connected |= to_gateway
                if requests.failed(answer):
                    await answer.aread()
                    raise requests.failure(answer)
                yield answer
        except httpx.TransportError as error:
            self._has_connected |= to_gateway and isinstance(error, BROKEN_CONNECTION)
            raise UnreachableError(f"could not reach {at.url}: {error}") from error


def was_not_sent(error: KruntimesError) -> bool:
    """Whether a call provably did not start. The gateway rejects some credentials that the API server accepts."""
    if isinstance(error, StatusError):
        return error.code == 401
    return isinstance(error.__cause__, (httpx.ConnectError, httpx.ConnectTimeout))


def unframed(answer: httpx.Response) -> httpx.Response:
    """The response as the function sent it. Reading it raises `CallError` if the function fails after its first item."""
    if framing.HEADER not in answer.headers:
        return answer

    async def data() -> AsyncIterator[bytes]:
        reader = framing.FrameReader()
        async for chunk in answer.aiter_bytes():
            for payload in reader.push(chunk):
                yield payload
        reader.end()

    return httpx.Response(answer.status_code, headers={"content-type": answer.headers["content-type"]}, content=data())


async def lines_of(answer: httpx.Response) -> AsyncIterator[Any]:
    """Parses each line of the response as JSON."""
    rest = b""
    async for chunk in answer.aiter_bytes():
        items, rest = requests.whole_items(rest + chunk)
        for item in items:
            yield item
    if rest:
        yield json.loads(rest)


async def items_of(answer: httpx.Response) -> AsyncIterator[Any]:
    """Yields the items of a streaming handler. If the handler returns a value instead, that value is the only item."""
    kind = requests.media_type(answer)
    if kind == "application/json":
        if await answer.aread():
            yield answer.json()
    elif kind == "application/x-ndjson":
        async for item in lines_of(answer):
            yield item
    else:
        async for piece in answer.aiter_text() if kind.startswith("text/") else answer.aiter_bytes():
            yield piece


async def pages_of(answer: httpx.Response, follow: bool) -> AsyncIterator[Any]:
    """Yields pages of records, each with the cursor that follows it: one record per page, or a whole snapshot."""
    if follow:
        async for item in lines_of(answer):
            yield {"items": [item], "cursor": item.get("cursor")}
    else:
        yield json.loads(await answer.aread())


def connect_async(
    *,
    gateway: str | None = None,
    token: str | None = None,
    ca: str | None = None,
    namespace: str | None = None,
    kubeconfig: str | None = None,
    context: str | None = None,
    retry_timeout: float = RETRY_TIMEOUT,
) -> AsyncCluster:
    """Returns a client for a cluster.

    To connect through the gateway, pass its URL in `gateway`, a bearer token in `token`, and optionally the path
    of a CA certificate in `ca`. These default to `KRUNTIMES_GATEWAY`, `KRUNTIMES_TOKEN` and `KRUNTIMES_CA`.
    Without a gateway URL, the client uses a kubeconfig, as kubectl does. `namespace` defaults to the namespace of
    the kubeconfig context, or to `default`.

    Requests other than function calls are retried for `retry_timeout` seconds after a 429, a 5xx or a broken
    connection. Raises `NotConfiguredError` if no cluster is configured.
    """
    return AsyncCluster(endpoints.find(gateway, token, ca, namespace, kubeconfig, context), retry_timeout)
