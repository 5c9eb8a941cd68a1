"""Snapshots of a session's files, and pausing, which saves the files in the same way."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import aclosing
from typing import Any

from .aio_api import AsyncApi, AsyncFeature
from .aio_connection import AsyncSessionFeature
from .aio_objects import list_all
from .aio_timeout import get_session_run
from .errors import KruntimesError, OperationFailedError, SessionEndedError
from .lifecycle import describe_status, require_open
from .models import Snapshot
from .opening import Opening
from .requests import Request, json_request, resource_path
from .runs import task_of_run


class AsyncSnapshotMethods(AsyncFeature):
    async def list_snapshots(self, *, labels: Mapping[str, str] | None = None) -> list[Snapshot]:
        """Lists the snapshots in the namespace that have all of these labels, oldest first."""
        found = await list_all(self._api, "sessionsnapshots", labels)
        return [_snapshot_of(one) for one in found]

    async def delete_snapshot(self, name: str) -> None:
        """Deletes a snapshot. Sessions that have started from it are not affected."""
        await self._api.json(Request("DELETE", resource_path(self.namespace, "sessionsnapshots", name)))


class AsyncSessionSnapshotMethods(AsyncSessionFeature):
    async def snapshot(
        self, *, name: str | None = None, labels: Mapping[str, str] | None = None, ttl_seconds: int | None = None
    ) -> Snapshot:
        """Saves a copy of the session's files, from which you can open new sessions. The session keeps running.

        The snapshot is deleted after `ttl_seconds`, or else kept until you delete it. Raises `OperationFailedError`
        if the files cannot be saved, and `StatusError` with the code 409 if the name is taken.
        """
        saved = (await self._connection.run({"snapshot": {}}))["snapshot"]
        body = {
            "apiVersion": "kruntimes.io/v1alpha1",
            "kind": "SessionSnapshot",
            "metadata": {**({"generateName": f"{self.name[:52].rstrip('.-')}-"} if name is None else {"name": name}), "labels": dict(labels or {})},
            "spec": {**saved, "session": self.name, **({} if ttl_seconds is None else {"ttlSeconds": ttl_seconds})},
        }
        # A retry could create a second snapshot.
        path = resource_path(self.namespace, "sessionsnapshots")
        return _snapshot_of(await self._api.json_once(json_request("POST", path, body)))

    async def pause(self) -> None:
        """Stops the session's commands, saves its files, and releases its Pod. To continue, call `resume_session()`.

        Leaving a `with` block does not close a paused session. Raises `OperationFailedError` if the files cannot be
        saved. The session then stays open, and keeps its files.
        """
        run = await get_session_run(self._api, self.name)
        require_open(run)
        # A request that has failed is tried again only after the spec has changed.
        if _has_failed(run):
            await _set_paused(self._api, self.name, False)
        run = await _outcome(self._api, await _set_paused(self._api, self.name, True))
        if run["status"]["phase"] == "Paused":
            await self._connection.close()
            return
        if not _is_requested(run):
            raise OperationFailedError("Conflict", f"another client has resumed session {self.name}")
        # Otherwise, any later change to the spec would pause the session unexpectedly.
        await _set_paused(self._api, self.name, False)
        raise OperationFailedError("FileFailed", f"session {self.name} is still open: {run['status']['message']}")

    async def _is_paused(self) -> bool:
        try:
            return _is_requested(await get_session_run(self._api, self.name))
        except KruntimesError:
            return False  # `close()` reports the problem


async def resume_run(api: AsyncApi, name: str, opening: Opening) -> None:
    """Resumes a session if it is paused, and waits until it is Ready."""
    run = await get_session_run(api, name)
    require_open(run)
    try:
        # A pause that has begun cannot be stopped, although the Run is still Ready.
        if run["status"]["phase"] == "Ready" and _is_requested(run) and not _has_failed(run):
            run = await _outcome(api, run, opening)
        if _is_requested(run) or _has_failed(run):
            # A failed resume is tried again only after the spec has changed, and removing `paused: false` is such a change.
            run = await _set_paused(api, name, None if run["spec"].get("paused") is False else False)
        session = task_of_run(await _outcome(api, run, opening))
    except TimeoutError:
        raise opening.timeout_error(task_of_run(await get_session_run(api, name))) from None
    if session.phase != "Ready":
        raise SessionEndedError(describe_status(name, session.phase, session.reason, session.message))


async def _outcome(api: AsyncApi, requested: Mapping[str, Any], opening: Opening | None = None) -> Mapping[str, Any]:
    """Returns the Run when the request in its spec has succeeded, has failed or was withdrawn."""
    name, paused = requested["metadata"]["name"], _is_requested(requested)
    async with aclosing(api.watch("runs", name, opening.remaining() if opening else None, dict(requested))) as versions:
        while True:
            run = await anext(versions)
            require_open(run)
            phase = run["status"]["phase"]
            if phase == ("Paused" if paused else "Ready") or _has_failed(run) or _is_requested(run) != paused:
                return run
            if opening is not None and phase == "Pending":
                opening.is_ready(task_of_run(run))  # reports why the session is waiting


async def _set_paused(api: AsyncApi, name: str, paused: bool | None) -> Any:
    return await api.json(json_request("PATCH", resource_path(api.namespace, "runs", name), {"spec": {"paused": paused}}))


def _is_requested(run: Mapping[str, Any]) -> bool:
    return run["spec"].get("paused") is True


def _has_failed(run: Mapping[str, Any]) -> bool:
    """Whether the current value of `spec.paused` could not be applied."""
    status, reason = run["status"], "PauseFailed" if _is_requested(run) else "ResumeFailed"
    return bool(status.get("reason") == reason and status.get("observedGeneration") == run["metadata"]["generation"])


def _snapshot_of(found: Mapping[str, Any]) -> Snapshot:
    metadata, spec = found["metadata"], found["spec"]
    named = {"name": metadata["name"], "labels": metadata.get("labels", {}), "createdAt": metadata["creationTimestamp"]}
    return Snapshot.from_json({**spec, **named, "sizeBytes": spec["ref"]["sizeBytes"]})
