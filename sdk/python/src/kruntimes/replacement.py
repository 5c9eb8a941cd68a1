"""Builds the updates that give a stored object the content of a file. The rules are in sdk/typescript/definitions/."""

from __future__ import annotations

import json

from .definitions import LAST_APPLIED, Object, mapping

MAX_ANNOTATION_BYTES = 256 * 1024
"""The API server's limit for all annotations of an object."""


def first_version(definition: Object) -> Object:
    """Builds the object that a first deployment creates."""
    return {**definition, "metadata": _with_record(definition["metadata"], definition)}


def _with_record(metadata: Object, definition: Object) -> Object:
    """Adds kubectl's record if it fits, because the next `kubectl apply` removes only the fields that are in it."""
    annotations = dict(mapping(metadata.get("annotations")))
    # The values of a Secret do not belong in its metadata.
    if definition["kind"] == "Secret" and LAST_APPLIED not in annotations:
        return metadata
    annotations[LAST_APPLIED] = json.dumps(definition, sort_keys=True)
    if len(json.dumps(annotations)) > MAX_ANNOTATION_BYTES:
        del annotations[LAST_APPLIED]
    return {**metadata, "annotations": annotations}


def replacement(definition: Object, existing: Object) -> Object:
    """Keeps the metadata that other clients write, a Workflow's pauses, and the replicas of a scaled Runtime."""
    metadata = dict(existing["metadata"])
    for field in ("labels", "annotations"):
        if declared := mapping(definition["metadata"].get(field)):
            metadata[field] = {**metadata.get(field, {}), **declared}
    updated = {**definition, "metadata": _with_record(metadata, definition)}
    spec = mapping(definition.get("spec"))
    if definition["kind"] == "Workflow":
        updated["spec"] = _with_pauses(spec, existing["spec"])
    elif definition["kind"] == "Runtime" and spec.get("replicas") is None and "replicas" in existing["spec"]:
        updated["spec"] = {**spec, "replicas": existing["spec"]["replicas"]}
    return updated


def is_unchanged(before: Object, after: Object) -> bool:
    """Ignores the resourceVersion, because the first update also stores the default status."""
    metadata = {**after["metadata"], "resourceVersion": before["metadata"]["resourceVersion"]}
    return before == {**after, "metadata": metadata}


def _triggers_key(spec: Object) -> str:
    """kubectl reads an unquoted `on` as `true`."""
    return "on" if "on" in spec else "true"


def _schedule_of(spec: Object) -> list[Object]:
    schedule = mapping(spec.get(_triggers_key(spec))).get("schedule")
    return [mapping(entry) for entry in schedule] if isinstance(schedule, list) else []


def _with_pauses(spec: Object, stored_spec: Object) -> Object:
    """An entry that sets `suspend` keeps its value. If every stored entry is paused, new entries are paused too."""
    stored = _schedule_of(stored_spec)
    entries = _schedule_of(spec)
    paused = {index for index, entry in enumerate(stored) if entry.get("suspend")}
    if not entries or not paused:
        return spec
    predecessors = _find_predecessors(stored, entries)
    schedule = [
        {"suspend": True, **entry} if len(paused) == len(stored) or predecessors.get(index) in paused else entry
        for index, entry in enumerate(entries)
    ]
    key = _triggers_key(spec)
    return {**spec, key: {**spec[key], "schedule": schedule}}


def _find_predecessors(stored: list[Object], entries: list[Object]) -> dict[int, int]:
    """Returns the earlier index of each entry that is not new. The rules are in workflows/schedules/schedule-identity.ts."""
    pairs = [
        (-_similarity(old, entry), abs(index - old_index), index, old_index)
        for index, entry in enumerate(entries)
        for old_index, old in enumerate(stored)
        if _similarity(old, entry) > 0
    ]
    predecessors: dict[int, int] = {}
    for *_, index, old_index in sorted(pairs):
        if old_index not in predecessors.values():
            predecessors.setdefault(index, old_index)
    return predecessors


def _similarity(old: Object, entry: Object) -> int:
    matches = [
        (10, {**old, "suspend": None} == {**entry, "suspend": None}),
        (4, old.get("inputs", {}) == entry.get("inputs", {})),
        (3, old.get("cron") == entry.get("cron")),
        (2, old.get("concurrencyPolicy", "Allow") == entry.get("concurrencyPolicy", "Allow")),
    ]
    return sum(weight for weight, is_equal in matches if is_equal)
