"""The object through which every feature reaches the cluster, and the base class of the features."""

from __future__ import annotations

import threading
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from time import monotonic
from typing import Any

from .aio_concurrency import AsyncQueue
from .aio_transport import AsyncTransport
from .aio_watch import AsyncWatch, Change, Notice
from .errors import KruntimesError, StatusError
from .job_changes import page_name, with_pages
from .requests import Request, resource_path
from .servers import Endpoints

MAX_DEDICATED_WATCHES = 8
"""A few objects are watched one by one, which spares the client the changes of a busy namespace. Any others share one watch."""


class AsyncApi(AsyncTransport):
    """Adds watches to the transport, and loads the jobs of large WorkflowRuns."""

    def __init__(self, target: Endpoints, retry_timeout: float) -> None:
        super().__init__(target, retry_timeout)
        self._lock = threading.Lock()
        self._dedicated: set[AsyncWatch] = set()
        self._shared: dict[str, AsyncWatch] = {}
        self._may_share = True
        self.polls: set[object] = set()
        """The waits that are polling the gateway."""
        self._pages: dict[str, str] = {}
        """The pages of the last large WorkflowRun, so that polling it reads each page once."""

    async def json(self, request: Request) -> Any:
        found = await super().json(request)
        if not request.path.startswith(resource_path(self.namespace, "workflowruns")) or request.method == "DELETE":
            return found
        if "items" in found:
            return {**found, "items": [await self._with_job_details(run, 403) for run in found["items"]]}
        return await self._with_job_details(found)

    async def _with_job_details(self, run: dict[str, Any], *tolerated: int) -> dict[str, Any]:
        """Returns the object unchanged if it has no pages, or if a page is missing or fails with a tolerated code."""
        details = run.get("status", {}).get("jobDetails")
        if details is None:
            return run
        pages: dict[str, str] = {}
        for name in details["pages"]:
            read = Request("GET", resource_path(self.namespace, "controllerrevisions", name, group="apps/v1"))
            try:
                pages[name] = self._pages.get(name) or (await self.json(read)).get("data", {}).get("changes", "")
            except StatusError as error:
                if error.code not in (404, *tolerated):
                    raise
            if page_name(run["metadata"]["uid"], pages.get(name, "")) != name:
                return run
        self._pages = pages
        return with_pages(run, (pages[name] for name in details["pages"]))

    async def wait_for(
        self, plural: str, name: str, until: Callable[[dict[str, Any]], bool], timeout: float | None = None
    ) -> dict[str, Any]:
        """Returns the object as soon as it meets the condition. Raises the same errors as `watch`."""
        async with aclosing(self.watch(plural, name, timeout)) as versions:
            while not until(found := await anext(versions)):
                pass
            return await self._with_job_details(found)

    async def watch(
        self, plural: str, name: str, timeout: float | None = None, known: dict[str, Any] | None = None
    ) -> AsyncGenerator[dict[str, Any], None]:
        """Yields an object, and again after each change. `known` is a version that you have just read or written.

        Raises `StatusError` with the code 404 if the object is deleted, and `TimeoutError` after `timeout` seconds.
        """
        deadline = None if timeout is None else monotonic() + timeout
        read = Request("GET", resource_path(self.namespace, plural, name))
        latest = known or await self.json(read)
        yield latest
        notices: AsyncQueue[Notice] = AsyncQueue()
        watch = self._subscribe(plural, latest, notices)
        try:
            while True:
                notice = await notices.get(None if deadline is None else deadline - monotonic())
                if isinstance(notice, StatusError) and notice.code == 403 and watch not in self._dedicated:
                    # The user may watch single objects, but may not list them.
                    self._may_share = False
                    watch.unsubscribe(name, notices)
                    watch = self._subscribe(plural, latest, notices)
                    continue
                if isinstance(notice, Exception):
                    raise notice
                change = notice or Change(await self.json(read), False)
                if _version(change.object) <= _version(latest) and not change.is_deleted:
                    continue
                is_same = change.object["metadata"]["uid"] == latest["metadata"]["uid"]
                if not is_same and _version(change.object) < _version(latest):
                    continue  # an earlier object with the same name
                if change.is_deleted or not is_same:
                    raise StatusError(404, "NotFound", f"{latest['kind']} {name} was deleted")
                latest = change.object
                yield latest
        finally:
            self._dedicated.discard(watch)
            watch.unsubscribe(name, notices)

    async def close(self) -> None:
        for watch in (*self._dedicated.copy(), *self._shared.values()):
            watch.fail(KruntimesError("the client was closed"))
        await super().close()

    def _subscribe(self, plural: str, known: dict[str, Any], notices: AsyncQueue[Notice]) -> AsyncWatch:
        path, name = resource_path(self.namespace, plural), known["metadata"]["name"]
        with self._lock:
            if len(self._dedicated) < MAX_DEDICATED_WATCHES or not self._may_share:
                watch = AsyncWatch(self, path, name, known["metadata"]["resourceVersion"])
                self._dedicated.add(watch)
                watch.subscribe(name, notices)
                return watch
            if plural in self._shared and self._shared[plural].subscribe(name, notices):
                notices.put_nowait(None)  # the object may have changed since it was read
            else:
                self._shared[plural] = AsyncWatch(self, path)
                self._shared[plural].subscribe(name, notices)
            return self._shared[plural]


def _version(found: dict[str, Any]) -> int:
    return int(found["metadata"]["resourceVersion"])


class AsyncFeature:
    """The base class of a group of methods of a cluster or a session."""

    _api: AsyncApi

    @property
    def namespace(self) -> str:
        """The namespace in which the client creates and reads objects."""
        return self._api.namespace
