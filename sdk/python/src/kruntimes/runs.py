"""Builds Runs and summarizes them in the same way as the gateway. This module performs no I/O."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from .errors import StatusError
from .models import Task
from .settings import Variables, env_of

Mode = Literal["task", "session"]

DIGEST = "kruntimes.io/request-digest"
"""The annotation by which a repeated request recognizes the object that it has already created."""


def name_for_key(mode: Mode, key: str) -> str:
    """The same key yields the same name, so the API server itself admits only one Run."""
    return f"{mode}-{hashlib.sha256(key.encode()).hexdigest()[:20]}"


def digest_of(value: object) -> str:
    text = json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()[:8]


def new_run(
    mode: Mode, spec: Mapping[str, Any], key: str, name: str | None, labels: Mapping[str, str] | None, annotations: Mapping[str, str] | None
) -> dict[str, Any]:
    if not re.fullmatch(r"[\w.:+/=-]{1,255}", key, re.ASCII):
        raise StatusError(400, "BadRequest", "the key must be 1 to 255 letters, digits or any of . : + / = _ -")
    metadata = {
        "name": name or name_for_key(mode, key),
        "labels": dict(labels or {}),
        "annotations": {**(annotations or {}), DIGEST: digest_of(spec if name is None else [spec, key])},
    }
    return {"apiVersion": "kruntimes.io/v1alpha1", "kind": "Run", "metadata": metadata, "spec": spec}


def task_spec(
    runtime: str,
    script: str | None,
    args: Sequence[str],
    env: Variables | None,
    timeout: str | None,
    isolation: str | None = None,
    other: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """`other` has any further fields of the spec."""
    spec = {**(other or {})}
    mode = spec.get("mode", {})
    if "session" in mode or "function" in mode:
        raise StatusError(400, "BadRequest", "mode: this is not a task; use open_session for sessions, and deploy_function for functions")
    if args:
        if "args" in mode.get("task", {}):
            raise TypeError("args cannot be combined with mode.task.args in spec; set only one of them")
        spec["mode"] = {"task": {**mode.get("task", {}), "args": list(args)}}
    fields = {
        "runtime": runtime,
        "source": None if script is None else {"inline": script},
        "env": env_of(env) or None,
        "timeout": timeout,
        "isolation": isolation,
    }
    for field, value in fields.items():
        if value is not None and spec.setdefault(field, value) != value:
            raise TypeError(f"{field} is set both in spec and by another argument; set only one of them")
    return spec


def task_of_run(run: Mapping[str, Any]) -> Task:
    metadata, status = run["metadata"], run.get("status", {})
    return Task.from_json(
        {
            "phase": "Pending",
            "outputs": {},
            **status,
            "name": metadata["name"],
            "namespace": metadata["namespace"],
            "labels": metadata.get("labels", {}),
            "done": "completionTime" in status,
            "succeeded": status.get("phase") == "Succeeded",
            "artifacts": status.get("artifactRefs", []),
        }
    )
