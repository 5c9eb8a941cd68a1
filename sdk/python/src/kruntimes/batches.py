"""Builds Batches and summarizes them in the same way as the TypeScript SDK. This module performs no I/O."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from .errors import KruntimesError, StatusError
from .exact_json import encode_json
from .models import BatchInfo, ItemError, ItemResult
from .runs import DIGEST, digest_of

MAX_ITEMS = 1_000_000
MAX_ITEM_BYTES = 100 * 1024
MAX_OUTPUT_BYTES = 256 * 1024
MAX_INLINE_BYTES = 256 * 1024
MAX_LIST_BYTES = 64 * 1024 * 1024
MAP_TTL_SECONDS = 3600
_SLICE_LENGTH = 64 * 1024


class BatchStoppedError(KruntimesError):
    """A Batch ended before all its items had run, because it was cancelled, too many items failed, or its program could not start."""

    def __init__(self, batch: BatchInfo) -> None:
        super().__init__(f"Batch {batch.name} stopped after {batch.succeeded + batch.failed} of {batch.completions} items: {batch.message}")
        self.batch = batch
        """The Batch that has ended. To run its remaining items, call `retry_batch`."""


def json_lines(items: Iterable[Any]) -> tuple[bytearray, int]:
    """Returns the items with one on each line, and their number."""
    if isinstance(items, (str, bytes, Mapping)):
        raise TypeError(f"items must be a number or a list, not {type(items).__name__}")
    # Iterating over a table of pandas, Polars or Arrow yields its columns or their names.
    if hasattr(type(items), "columns") and not callable(getattr(type(items), "columns")):
        raise TypeError(
            f"items is a {type(items).__name__}, which yields its columns instead of its rows; "
            'pass to_dict("records") for pandas, to_dicts() for Polars, or to_pylist() for Arrow'
        )
    lines, count = bytearray(), 0
    for count, item in enumerate(items, 1):
        try:
            line = encode_json(item)
        except (TypeError, ValueError) as error:
            raise TypeError(f"item {count - 1} is not a JSON value: {error}") from error
        lines += line + b"\n"
        if len(line) > MAX_ITEM_BYTES:
            raise ValueError(f"item {count - 1} is larger than {MAX_ITEM_BYTES // 1024} KiB; pass a file name or a URL instead")
        if count > MAX_ITEMS:
            raise ValueError(f"there are more than {MAX_ITEMS} items; divide them among several Batches")
        if len(lines) > MAX_LIST_BYTES:
            raise ValueError(f"the items are larger than {MAX_LIST_BYTES >> 20} MiB; pass file names or URLs instead")
    return lines, count


def merged(given: Mapping[str, Any], other: Mapping[str, Any] | None) -> dict[str, Any]:
    """Combines the fields from keyword arguments with the argument `spec`."""
    spec = {**(other or {})}
    for field, value in given.items():
        if value is not None and spec.setdefault(field, value) != value:
            raise TypeError(f"{field} is set both in spec and by another argument; set only one of them")
    return spec


def new_batch(
    spec: Mapping[str, Any], key: str, name: str | None, labels: Mapping[str, str] | None, annotations: Mapping[str, str] | None = None
) -> dict[str, Any]:
    if not re.fullmatch(r"[\w.:+/=-]{1,255}", key, re.ASCII):
        raise StatusError(400, "BadRequest", "the key must be 1 to 255 letters, digits or any of . : + / = _ -")
    metadata = {
        "name": name or f"batch-{hashlib.sha256(key.encode()).hexdigest()[:10]}",
        "labels": dict(labels or {}),
        "annotations": {**(annotations or {}), DIGEST: digest_of(spec if name is None else [spec, key])},
    }
    return {"apiVersion": "kruntimes.io/v1alpha1", "kind": "Batch", "metadata": metadata, "spec": spec}


def info_of(batch: Mapping[str, Any]) -> BatchInfo:
    spec, status = batch["spec"], batch.get("status", {})
    phase = status.get("phase", "Pending")
    will_retry = not spec.get("cancel") and status.get("attempt", 0) < spec.get("attempts", 1)
    return BatchInfo.from_json(
        {
            "succeeded": 0,
            "failed": 0,
            "completedIndexes": "",
            "failedIndexes": "",
            **status,
            "name": batch["metadata"]["name"],
            "phase": phase,
            "done": phase == "Succeeded" or (phase in ("Failed", "Cancelled") and not will_retry),
            "completions": spec["completions"] if "completions" in spec else _count_of(spec["items"], status),
        }
    )


def _count_of(items: Mapping[str, Any], status: Mapping[str, Any]) -> int:
    """The items in an artifact are counted only after the Batch has started."""
    return int(items["inline"].removesuffix("\n").count("\n") + 1 if items.get("inline") else status.get("completions", 0))


def results_in(lines: str) -> Iterator[ItemResult]:
    """Parses a page of results in slices. The whole page would need much memory, and single lines are slow to parse."""
    start = 0
    while start < len(lines):
        end = lines.find("\n", min(start + _SLICE_LENGTH, len(lines) - 1))
        if end < 0:
            end = len(lines)
        yield from map(ItemResult.from_json, json.loads("[" + lines[start:end].replace("\n", ",") + "]"))
        start = end + 1


def with_output_error(result: ItemResult) -> ItemResult:
    """Adds an error to a result whose data was changed. Beside a return value, standard output is only a log."""
    masked = result.masked or ()
    if result.error or (result.value is not None and "value" not in masked):
        return result
    if result.truncated:
        damage = f"was cut off at {MAX_OUTPUT_BYTES // 1024} KiB; write large results to a file, and logs to standard error"
    elif "value" in masked or "stdout" in masked:
        damage = "contained the value of a Secret, which was replaced with ***; keep values that are not secret in a ConfigMap, and print logs to standard error"
    elif result.invalid_utf8:
        damage = "is not UTF-8, so some bytes were replaced; encode binary output with base64, and print logs to standard error"
    else:
        return result
    return replace(result, error=ItemError("OutputsTooLarge" if result.truncated else "OutputsInvalid", f"the output {damage}"))


def segments_of(batch: Mapping[str, Any]) -> str:
    """Returns a value that changes whenever results are recorded."""
    return str(batch.get("status", {}).get("ledger", {}).get("segments", ""))
