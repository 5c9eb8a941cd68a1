"""Reads the archive of finished WorkflowRuns."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from datetime import date, datetime
from typing import Any

from .aio_api import AsyncApi, AsyncFeature
from .aio_objects import label_selector, list_at
from .errors import StatusError
from .models import WorkflowRunInfo
from .requests import Request, resource_path
from .workflows import info_of


class AsyncArchiveMethods(AsyncFeature):
    async def list_archived_workflow_runs(
        self,
        *,
        name: str | None = None,
        workflow: str | None = None,
        phase: str | None = None,
        since: date | str | None = None,
        until: date | str | None = None,
        inputs: Mapping[str, Any] | None = None,
        labels: Mapping[str, str] | None = None,
        limit: int = 100,
    ) -> list[WorkflowRunInfo]:
        """Lists the archived WorkflowRuns that match all filters, newest first, without their jobs and artifacts.

        `since` (inclusive) and `until` (exclusive) apply to the creation time. Each is a `datetime`, or a date in UTC.
        To read or retry a run, pass its `uid` to the other methods instead of a name. Raises `StatusError` with the
        code 404 if the cluster has no archive.
        """
        if limit < 1:
            raise ValueError(f"limit must be a positive integer, not {limit}")
        fields = {"metadata.name": name, "spec.workflowRef.name": workflow, "status.phase": phase, "since": since, "until": until}
        terms = [f"{field}={_escaped(value)}" for field, value in fields.items() if value is not None]
        terms += [f"inputs.{key}={_escaped(value)}" for key, value in (inputs or {}).items()]
        found = await list_at(self._api, archive_path(self._api), label_selector(labels), ",".join(terms), limit)
        return [info_of(run) for run in found]

    async def delete_archived_workflow_run(self, name: str) -> None:
        """Deletes a WorkflowRun from the archive, by name or UID.

        Raises `StatusError` with the code 409 if several archived runs have the name.
        """
        await self._api.json(Request("DELETE", archive_path(self._api, name)))


def archive_path(api: AsyncApi, *parts: str, plural: str = "workflowruns") -> str:
    return resource_path(api.namespace, f"archived{plural}", *parts, group="archive.kruntimes.io/v1alpha1")


async def read_workflow_run(api: AsyncApi, name: str) -> Any:
    """Reads a run from the cluster or, if it is no longer there, from the archive."""
    try:
        return await api.json(Request("GET", resource_path(api.namespace, "workflowruns", name)))
    except StatusError as error:
        return await archived_instead(api, name, error)


async def archived_instead(api: AsyncApi, name: str, error: StatusError, plural: str = "workflowruns") -> Any:
    """Returns the archived object if the error is a 404 and the user can read such an object. Otherwise, raises the error."""
    try:
        if error.code == 404:
            return await api.json(Request("GET", archive_path(api, name, plural=plural)))
    except StatusError as failure:
        if failure.code not in (403, 404):
            raise
    raise error


def _escaped(value: Any) -> str:
    if isinstance(value, date):
        value = (value.astimezone() if isinstance(value, datetime) else value).isoformat()
    text = value if isinstance(value, str) else json.dumps(value, separators=(",", ":"), ensure_ascii=False)
    return re.sub(r"[\\,=]", r"\\\g<0>", text)
