"""Delivers the changes of Kubernetes objects from one watch to any number of subscribers."""

from __future__ import annotations

import threading
from dataclasses import dataclass
from time import monotonic
from typing import Any

import httpx

from .aio_concurrency import AsyncQueue, AsyncWorker, interrupt, sleep
from .aio_responses import lines_of
from .aio_transport import IDLE_TIMEOUT, AsyncTransport
from .errors import StatusError, error_of
from .requests import Request
from .retries import FIRST_PAUSE, Backoff

WATCH_SECONDS = 30
"""The server ends each watch after this time, so a connection that stays silent for longer is broken."""


@dataclass(frozen=True)
class Change:
    object: dict[str, Any]
    is_deleted: bool


Notice = Change | Exception | None
"""None means that changes may have been missed, so the subscriber must read its object again. An error ends the watch."""


class AsyncWatch:
    """Watches the object `name` from `version` on, or a whole collection from now on."""

    def __init__(self, transport: AsyncTransport, path: str, name: str | None = None, version: str | None = None) -> None:
        self.has_ended = False
        self._transport = transport
        self._path = path
        self._name = name
        self._version = version
        self._subscribers: dict[str, list[AsyncQueue[Notice]]] = {}
        self._lock = threading.Lock()
        self._response: httpx.Response | None = None
        self._worker: AsyncWorker[None] | None = None

    def subscribe(self, name: str, notices: AsyncQueue[Notice]) -> bool:
        """Starts the watch if necessary. Returns false if it has ended."""
        with self._lock:
            if self.has_ended:
                return False
            self._subscribers.setdefault(name, []).append(notices)
            self._worker = self._worker or AsyncWorker(self._run)
            return True

    def unsubscribe(self, name: str, notices: AsyncQueue[Notice]) -> None:
        """The watch ends with its last subscriber."""
        with self._lock:
            self._subscribers[name].remove(notices)
            if not self._subscribers[name]:
                del self._subscribers[name]
            if not self._subscribers:
                self._stop()

    def fail(self, error: Exception) -> None:
        with self._lock:
            self._stop()
        self._notify(None, error)

    def _stop(self) -> None:
        if self.has_ended:
            return
        self.has_ended = True
        if self._worker is not None:
            self._worker.cancel()
        if self._response is not None:
            interrupt(self._response)

    def _notify(self, name: str | None, notice: Notice) -> None:
        with self._lock:
            for queues in self._subscribers.values() if name is None else [self._subscribers.get(name, [])]:
                for notices in queues:
                    notices.put_nowait(notice)

    async def _run(self) -> None:
        backoff = Backoff()
        while not self.has_ended:
            started, pause = monotonic(), FIRST_PAUSE
            try:
                await self._read()
                backoff = Backoff()
            except Exception as error:
                if isinstance(error, StatusError) and error.code == 410:
                    self._version = None
                else:
                    # After an outage, etcd may have been restored. A watch from a later version would then skip changes.
                    if self._response is None or isinstance(error.__cause__, httpx.ReadTimeout):
                        self._version = None
                    # Proxies cut connections that are quiet, so a watch that lasted was healthy.
                    if self._response is not None and monotonic() - started >= 1:
                        backoff = Backoff()
                    retry = backoff.pause_after(error, self._transport.retry_timeout)
                    if retry is None:
                        return self.fail(error)
                    pause = retry
            self._response = None
            if not self.has_ended:
                await sleep(max(0, pause - (monotonic() - started)))

    async def _read(self) -> None:
        may_have_gap = self._version is None
        params = {"watch": "true", "allowWatchBookmarks": "true", "timeoutSeconds": str(WATCH_SECONDS)}
        version = self._version
        if self._name is not None:
            params["fieldSelector"] = f"metadata.name={self._name}"
        elif version is None:
            # A watch without a version would begin by sending every object in the namespace.
            listed = await self._transport.json_once(Request("GET", self._path, {"limit": "1"}))
            version = listed["metadata"]["resourceVersion"]
        if version is not None:
            params["resourceVersion"] = version
        request = Request("GET", self._path, params, {"connection": "close"})
        async with self._transport.stream(request, IDLE_TIMEOUT) as response:
            with self._lock:
                if self.has_ended:
                    return
                self._response, self._version = response, version
            if may_have_gap:
                self._notify(None, None)
            async for event in lines_of(response):
                found = event["object"]
                if event["type"] == "ERROR":
                    raise error_of(found.get("code", 500), found, None)
                self._version = found["metadata"]["resourceVersion"]
                if event["type"] != "BOOKMARK":
                    self._notify(found["metadata"]["name"], Change(found, event["type"] == "DELETED"))
