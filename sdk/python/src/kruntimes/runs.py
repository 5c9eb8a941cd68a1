"""Builds Runs and summarizes them in the same way as the gateway. This module performs no I/O."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping
from typing import Any, Literal

from .errors import StatusError
from .models import Task, task_of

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
    mode: Mode, spec: Mapping[str, Any], key: str, name: str | None, labels: Mapping[str, str] | None
) -> dict[str, Any]:
    if not re.fullmatch(r"[\w.:+/=-]{1,255}", key, re.ASCII):
        raise StatusError(400, "BadRequest", "the key must be 1 to 255 letters, digits or any of . : + / = _ -")
    metadata = {
        "name": name or name_for_key(mode, key),
        "labels": dict(labels or {}),
        "annotations": {DIGEST: digest_of(spec if name is None else [spec, key])},
    }
    return {"apiVersion": "kruntimes.io/v1alpha1", "kind": "Run", "metadata": metadata, "spec": spec}


def task_of_run(run: Mapping[str, Any]) -> Task:
    metadata, status = run["metadata"], run.get("status", {})
    return task_of(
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
