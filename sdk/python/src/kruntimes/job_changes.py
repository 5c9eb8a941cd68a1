"""Rebuilds the jobs of a large WorkflowRun from the format of `api/workflows/job-changes.ts`. This module performs no I/O."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Mapping
from typing import Any


def page_name(run_uid: str, changes: str) -> str:
    return "jobs-" + hashlib.sha256(f"{run_uid}\n{changes}".encode()).hexdigest()[:32]


def with_pages(run: Mapping[str, Any], pages: Iterable[str]) -> dict[str, Any]:
    """Replaces the summary and `jobDetails` in a stored status with the complete jobs."""
    status = dict(run["status"])
    jobs: dict[str, Any] = {}
    for changes in (*pages, status.pop("jobDetails")["recent"]):
        for (job, *indexes), fields in json.loads(changes):
            if fields is None:
                del jobs[job]
                continue
            member = jobs.setdefault(job, {})
            for index in indexes:
                member = member["steps"][index]
            if "steps" in fields:
                kept = member.get("steps", [])[: fields["steps"]]
                fields["steps"] = kept + [{} for _ in range(len(kept), fields["steps"])]
            member.clear()
            member.update(fields)
    return {**run, "status": {**status, "jobs": dict(sorted(jobs.items()))}}
