"""Builds WorkflowRuns and WorkflowActions, and summarizes them. This module performs no I/O."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from .arguments import duration_of
from .errors import KruntimesError, StatusError
from .models import LogLine, WorkflowRunInfo
from .runs import DIGEST, digest_of

LABELS = "workflows.kruntimes.io"
ENDED = frozenset(["Succeeded", "Failed", "Cancelled", "Skipped"])
"""The final phases of runs, jobs and steps."""

_ERROR_CODES = {
    "WorkflowNotFound": "NotFound",
    "ApprovalDenied": "PermissionDenied",
    "NothingToResume": "InvalidArgument",
    "NothingToStop": "InvalidArgument",
    "NothingToSkip": "InvalidArgument",
    "NothingToRetry": "InvalidArgument",
    "InvalidNodeFieldSelector": "InvalidArgument",
    "InvalidOutputParameters": "InvalidArgument",
    "InvalidInputs": "InvalidArgument",
    "UnsupportedAction": "InvalidArgument",
}


@dataclass(frozen=True)
class StepLogLine(LogLine):
    """A line that a step of a WorkflowRun has printed."""

    step: tuple[str, ...] = field(default=(), kw_only=True)
    """The path of the step: any calling jobs, then the job, then the step."""


class WorkflowFailedError(KruntimesError):
    """A workflow that you ran with `check=True` finished without succeeding."""

    def __init__(self, run: WorkflowRunInfo) -> None:
        reason, message = run.reason or "no reason given", run.message or "check its log for details"
        super().__init__(f"WorkflowRun {run.name} failed ({reason}): {message}")
        self.run = run
        """The finished `WorkflowRunInfo`."""


class ActionError(KruntimesError):
    """An action on a WorkflowRun was rejected, or its result is unknown."""

    def __init__(self, code: str, message: str, action: str | None = None, status: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        self.code = code
        """`InvalidArgument`, `FailedPrecondition`, `NotFound`, `PermissionDenied` or `DeadlineExceeded`."""
        self.action = action
        """The name of the WorkflowAction, if one was created."""
        self.reason: str | None = (status or {}).get("reason")
        """Why the controller rejected the action, such as `NothingToResume`."""
        self.causes: list[dict[str, str]] = (status or {}).get("causes", [])
        """Machine-readable details of the rejection."""


def rejection_of(action: Mapping[str, Any]) -> ActionError:
    status = action["status"]
    code = _ERROR_CODES.get(status.get("reason"), "FailedPrecondition")
    return ActionError(code, status.get("message", ""), action["metadata"]["name"], status)


def without_none(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def action_metadata(run: str, creator: str | None) -> tuple[dict[str, str], dict[str, str]]:
    """Returns the labels and the annotations with which a WorkflowAction records its run and its creator."""
    labels = {f"{LABELS}/workflow-run": _label_value(run)}
    if creator is None:
        return labels, {}
    return {**labels, f"{LABELS}/creator": _label_value(creator)}, {f"{LABELS}/creator": creator}


def _label_value(text: str) -> str:
    """Admission computes the same value, and compares it."""
    # JavaScript replaces each UTF-16 code unit.
    clean = re.sub(r"[^A-Za-z0-9_.-]", lambda found: "--" if ord(found[0]) > 0xFFFF else "-", text).strip("_.-")
    return clean if len(clean) <= 63 else f"{clean[:54].strip('_.-')}-{digest_of(text)}"


def _term(name: str, value: str) -> str:
    return name + "=" + re.sub(r"[\\,=]", r"\\\g<0>", value)


def gate_selector(gate: str | None, node_field_selector: str | None) -> str | None:
    if gate is None:
        return node_field_selector
    if node_field_selector is not None:
        raise TypeError("gate cannot be combined with node_field_selector; set only one of them")
    return _term("name", gate)


def job_selector(job: str) -> str:
    # A job ID cannot contain a dot. The field `job` also matches every instance of a matrix.
    return _term("name" if "." in job else "job", job)


def retry_selection(
    job: str | None, all_jobs: bool, selector: str | None, restart_successful: bool, from_failed_step: bool
) -> dict[str, Any]:
    if (job is not None) + all_jobs + (selector is not None) > 1:
        raise TypeError("job, all_jobs and node_field_selector cannot be combined; set only one of them")
    if job is not None:
        selector = job_selector(job)
        restart_successful = restart_successful or not from_failed_step
    if all_jobs:
        return {"nodeFieldSelector": "type=Job", "restartSuccessful": True}
    return without_none(nodeFieldSelector=selector, restartSuccessful=restart_successful or None)


def jobs_of(run: Mapping[str, Any]) -> dict[str, Any]:
    return dict(run.get("status", {}).get("jobs", {}))


def find_artifact(run: Mapping[str, Any], wanted: str) -> tuple[str, str, dict[str, Any]]:
    """Returns the job, the name and the reference of the artifact `NAME` or `JOB/NAME`."""
    stored = {
        f"{job}/{name}": (job, name, ref)
        for job, status in jobs_of(run).items()
        for name, ref in status.get("artifacts", {}).items()
    }
    output = run.get("status", {}).get("artifacts", {}).get(wanted)
    returned = [full for full, (_, _, ref) in stored.items() if output and ref["location"] == output["location"]]
    found = returned[:1] or [full for full, (_, name, _) in stored.items() if wanted in (full, name)]
    holder = f"WorkflowRun {run['metadata']['name']}"
    if not found:
        available = ", ".join(stored) or "none"
        raise StatusError(404, "NotFound", f"{holder} has no artifact {wanted}; available artifacts: {available}")
    if len(found) > 1:
        choices = ", ".join(found)
        raise StatusError(400, "BadRequest", f"{holder} has several artifacts named {wanted}; specify one of {choices}")
    return stored[found[0]]


def active_children(run: WorkflowRunInfo) -> list[str]:
    return [job.workflow_run for job in run.jobs.values() if job.workflow_run and job.phase not in ENDED]


def is_from_archive(run: Mapping[str, Any]) -> bool:
    return run.get("kind") == "ArchivedWorkflowRun"


def info_of(run: Mapping[str, Any]) -> WorkflowRunInfo:
    metadata, status = run["metadata"], {"phase": "Pending", "outputs": {}, **run.get("status", {})}
    jobs = jobs_of(run)
    return WorkflowRunInfo.from_json(
        {
            **status,
            "name": metadata["name"],
            "namespace": metadata["namespace"],
            "uid": metadata.get("uid"),
            "fromArchive": is_from_archive(run),
            "labels": metadata.get("labels", {}),
            "done": status["phase"] in ENDED,
            "succeeded": status["phase"] == "Succeeded",
            "jobs": {name: _job_of(job) for name, job in jobs.items() if not _is_finished_comparison(name, job, status)},
            "reuse": _plan_of(status.get("reuse", {})),
            **({"jobsIncomplete": True} if "jobDetails" in status else {}),
            "gates": [
                _gate_of(metadata["name"], name, step)
                for name, job in jobs.items()
                for step in job.get("steps", [])
                if step["phase"] == "Suspended" and step.get("reason") == "WaitsForResume"
            ],
            "artifacts": [
                {**ref, "job": name, "name": artifact}
                for name, job in jobs.items()
                for artifact, ref in job.get("artifacts", {}).items()
            ],
        }
    )


def _gate_of(run: str, job: str, step: Mapping[str, Any]) -> dict[str, Any]:
    name = f"{job}/{step['name']}"
    selector = f"name={name},startTime={step['startTime']}" if "startTime" in step else f"name={name}"
    return {**step, "workflowRun": run, "name": name, "job": job, "step": step["name"], "selector": selector}


def _job_of(job: Mapping[str, Any]) -> dict[str, Any]:
    steps = [{"outputs": {}, **step} for step in job.get("steps", [])]
    links = without_none(workflowRun=job.get("workflowRunName"), keptFrom=job.get("origin", {}).get("name"))
    return {"attempt": 1, "outputs": {}, **job, "steps": steps, **links}


def _is_finished_comparison(name: str, job: Mapping[str, Any], status: Mapping[str, Any]) -> bool:
    """The implicit job that compares the sources only matters while jobs wait for it, or if it has failed."""
    return name == "compare-source" and "comparedOn" in status.get("reuse", {}) and job["phase"] == "Succeeded"


def _plan_of(reuse: Mapping[str, Any]) -> dict[str, Any] | None:
    if "jobs" not in reuse:
        return None
    return {"changedFiles": [], **reuse, "jobs": [{"changes": [], **job} for job in reuse["jobs"]]}


def with_selection(workflow: str | Mapping[str, Any], selection: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the spec of a run with the fields `reuse` and `onlyJobs`. A run with `onlyJobs` is a trial."""
    spec = {"workflowRef": {"name": workflow}} if isinstance(workflow, str) else workflow
    return {**({"trial": {}} if "onlyJobs" in selection else {}), **spec, **selection}


def new_object(
    kind: str,
    prefix: str,
    spec: Mapping[str, Any],
    key: str,
    name: str | None = None,
    labels: Mapping[str, str] | None = None,
    annotations: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Returns an object that can be created only once, because its name and its digest follow from the request."""
    if not re.fullmatch(r"[\w.:+/=-]{1,255}", key, re.ASCII):
        raise StatusError(400, "BadRequest", "the key must be 1 to 255 letters, digits or any of . : + / = _ -")
    metadata = {
        "name": name or f"{prefix[:52].rstrip('.-')}-{hashlib.sha256(key.encode()).hexdigest()[:10]}",
        "labels": dict(labels or {}),
        "annotations": {**(annotations or {}), DIGEST: digest_of(spec if name is None else [spec, key])},
    }
    return {"apiVersion": "kruntimes.io/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


def new_workflow_run(
    workflow: Mapping[str, Any],
    inputs: Mapping[str, Any] | None,
    parallelism: int | None,
    timeout_seconds: float | None,
    key: str,
    name: str | None,
    labels: Mapping[str, str] | None,
    annotations: Mapping[str, str] | None,
) -> dict[str, Any]:
    spec = dict(workflow)
    if timeout_seconds is not None and "timeout" in spec:
        raise TypeError("timeout_seconds cannot be combined with timeout; set only one of them")
    spec |= without_none(
        inputs=None if inputs is None else {**spec.get("inputs", {}), **inputs},
        parallelism=parallelism,
        timeout=duration_of("timeout_seconds", timeout_seconds),
    )
    prefix = spec.get("workflowRef", {}).get("name", "workflow")
    return new_object("WorkflowRun", prefix, spec, key, name, labels, annotations)
