"""Reads Kubernetes objects."""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping
from typing import Any

from .aio_api import AsyncApi
from .errors import StatusError
from .requests import Request, resource_path

PAGE = 500


async def list_all(api: AsyncApi, plural: str, labels: Mapping[str, str] | None = None, fields: str = "") -> list[dict[str, Any]]:
    """Lists the kruntimes objects that have all these labels, oldest first. `fields` is a field selector."""
    found = await list_at(api, resource_path(api.namespace, plural), label_selector(labels), fields)
    return sorted(found, key=lambda one: one["metadata"]["creationTimestamp"])


def label_selector(labels: Mapping[str, str] | None) -> str:
    pairs = [f"{name}={value}" for name, value in (labels or {}).items()]
    for pair in pairs:
        # A comma or an operator would change the meaning of the selector.
        if not re.fullmatch(r"[\w./-]+=[\w.-]*", pair, re.ASCII):
            raise TypeError(f"the label {pair!r} is not valid; use only letters, digits and . _ -")
    return ",".join(pairs)


async def list_at(api: AsyncApi, path: str, selector: str = "", fields: str = "", limit: int = sys.maxsize) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    wanted = {"limit": str(min(PAGE, limit)), "labelSelector": selector, "fieldSelector": fields}
    params = {name: value for name, value in wanted.items() if value}
    while True:
        page = await api.json(Request("GET", path, params))
        found += page["items"]
        if not page["metadata"].get("continue") or len(found) >= limit:
            return found[:limit]
        params = {**params, "continue": page["metadata"]["continue"]}


async def read_unless(api: AsyncApi, code: int, path: str) -> Any:
    """Returns None if the request fails with this status code."""
    try:
        return await api.json(Request("GET", path))
    except StatusError as error:
        if error.code != code:
            raise
        return None
