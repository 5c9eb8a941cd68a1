"""Summarizes the Run of a session, and computes its new timeout. This module performs no I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime, timedelta, timezone
from typing import Any

from .errors import SessionEndedError
from .models import SessionInfo

UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
FINAL_PHASES = ("Succeeded", "Failed", "Timeout", "Cancelled")
UNFINISHED = ",".join(f"status.phase!={phase}" for phase in FINAL_PHASES)
"""The field selector for Runs that have not ended."""


def is_session(run: Mapping[str, Any]) -> bool:
    return "session" in run["spec"].get("mode", {})


def timeout_of(run: Mapping[str, Any]) -> float | None:
    """The timeout in seconds, counted from the start of the session."""
    parts = re.findall(r"([\d.]+)(ms|s|m|h)", run["spec"].get("timeout", ""))
    return round(sum(float(amount) * UNIT_SECONDS[unit] for amount, unit in parts), 6) if parts else None


def start_of(run: Mapping[str, Any]) -> datetime | None:
    text = run.get("status", {}).get("startTime")
    # Python 3.10 does not parse the suffix Z.
    return None if text is None else datetime.fromisoformat(text.replace("Z", "+00:00"))


def age_of(run: Mapping[str, Any], now: datetime) -> float:
    return max(0.0, (now - (start_of(run) or now)).total_seconds())


def session_info_of(run: Mapping[str, Any]) -> SessionInfo:
    metadata, status = run["metadata"], run.get("status", {})
    timeout, start, done = timeout_of(run), start_of(run), status.get("phase") in FINAL_PHASES
    info = {
        "phase": "Pending",
        **status,
        "name": metadata["name"],
        "namespace": metadata["namespace"],
        "runtime": run["spec"]["runtime"],
        "labels": metadata.get("labels", {}),
        "done": done,
    }
    if timeout is not None:
        info["timeoutSeconds"] = timeout
        if start is not None and not done:
            end = (start + timedelta(seconds=timeout)).astimezone(timezone.utc)
            info["expirationTime"] = end.isoformat(timespec="milliseconds").replace("+00:00", "Z")
    return SessionInfo.from_json(info)


def describe_status(name: str, *details: str | None) -> str:
    return f"session {name} is {': '.join(filter(None, details))}"


def require_open(run: Mapping[str, Any]) -> None:
    """Raises if the session has ended, or has been asked to end."""
    info = session_info_of(run)
    if info.done:
        raise SessionEndedError(describe_status(info.name, info.phase, info.reason, info.message))
    if "termination" in run["spec"]:
        raise SessionEndedError(f"session {info.name} has been closed")
