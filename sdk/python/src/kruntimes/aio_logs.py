"""Reads the logs of tasks and functions."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator
from typing import Any

import httpx

from . import requests
from .aio_api import AsyncApi, AsyncFeature
from .aio_concurrency import sleep
from .aio_functions import perform
from .aio_responses import lines_of
from .aio_transport import IDLE_TIMEOUT
from .errors import KruntimesError, NoAgentError, NoClusterError
from .functions import ApiServerFunctions
from .models import LogLine
from .retries import AgentWait, is_retryable

LOG_PAUSES = (0.1, 0.5, 2, *[5] * 24)
"""The delays in seconds between attempts to reopen a log. They add up to two minutes, as in `krt logs`."""


class AsyncLogMethods(AsyncFeature):
    def task_logs(self, name: str, *, follow: bool = True) -> AsyncIterator[LogLine]:
        """Yields the log lines of a task, from the first line. Logs are not available through the gateway.

        By default, it follows the log until the task ends. With `follow=False`, it yields only the existing
        lines. If the connection breaks after the log has started, the log resumes at the same position. Bytes
        that are not valid UTF-8 are replaced with U+FFFD.
        """
        return run_logs(self._api, name, follow)

    async def function_logs(self, name: str, *, follow: bool = True) -> AsyncIterator[LogLine]:
        """Yields the merged log lines of a function's replicas. By default, it follows them until the function is deleted."""
        require_logs(self._api)
        functions, cursors = ApiServerFunctions(self.namespace), dict[str, str]()
        lines = await perform(self._api, functions.read_logs(name, cursors, with_past=True))
        if lines is None:
            # A function can also be a single Run.
            async for line in run_logs(self._api, name, follow):
                yield line
        while lines is not None:
            for line in lines:
                yield line
            if not follow:
                return
            await sleep(0.5)
            lines = await perform(self._api, functions.read_logs(name, cursors))


def require_logs(api: AsyncApi) -> None:
    if not api.uses_api_server:
        raise NoClusterError("logs are served by the API server, not by the gateway: connect with a kubeconfig, or run `krt logs`")


async def run_logs(api: AsyncApi, name: str, follow: bool) -> AsyncIterator[LogLine]:
    require_logs(api)
    cursor, failures, has_started, agent_wait = "start", 0, False, AgentWait()
    while True:
        request = requests.logs(api.namespace, name, follow, cursor)
        is_open = False
        try:
            async with api.stream(request, IDLE_TIMEOUT) as response:
                has_started, is_open, is_whole, agent_wait = True, True, True, AgentWait()
                async for page in pages_of(response, follow):
                    for line in filter(None, map(requests.log_line, page["items"])):
                        yield line
                    cursor, failures = page.get("cursor") or cursor, 0
                    is_whole = follow or not page["items"] or page.get("complete", False)
            if is_whole:
                return
        except KruntimesError as error:
            if follow and is_open and isinstance(error.__cause__, httpx.ReadTimeout):
                # The Run is probably just quiet. Otherwise, the next request fails.
                failures = 0
                continue
            if isinstance(error, NoAgentError):
                if not agent_wait.continues(error):
                    raise
                await sleep(error.retry_after_seconds or 1.0)
                continue
            if not has_started or not is_retryable(error) or failures == len(LOG_PAUSES):
                raise
            await sleep(LOG_PAUSES[failures])
            failures += 1


async def pages_of(response: httpx.Response, follow: bool) -> AsyncIterator[Any]:
    """Yields pages of records, each with the cursor that follows it: one record per page, or a whole snapshot."""
    if follow:
        async for item in lines_of(response):
            yield {"items": [item], "cursor": item.get("cursor")}
    else:
        yield json.loads(await response.aread())
