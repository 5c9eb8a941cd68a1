"""The variables and resources of a program, which tasks, sessions, functions and Batches accept in the same form."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .arguments import checked_env

Variables = Mapping[str, str | Mapping[str, Any]]
"""Environment variables by name. A value is a string, or a reference to a Secret or a ConfigMap that the Runtime lists."""
Amounts = Mapping[str, str | int]


def env_of(variables: Variables | None) -> list[dict[str, Any]]:
    """Converts variables to the form of a spec."""
    return [_variable(name, value) for name, value in (variables or {}).items()]


def _variable(name: str, value: str | Mapping[str, Any]) -> dict[str, Any]:
    if not isinstance(value, Mapping):
        return {"name": name, "value": checked_env({name: value})[name]}
    if list(value) != ["valueFrom"]:
        example = '{"valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}}'
        raise TypeError(f"env[{name!r}] must be a string, or a reference such as {example}")
    return {"name": name, **value}


def with_resources(spec: Mapping[str, Any] | None, requests: Amounts | None, limits: Amounts | None) -> dict[str, Any]:
    """Adds the arguments `requests` and `limits` to a spec."""
    result = {**(spec or {})}
    for field, amounts in {"requests": requests, "limits": limits}.items():
        if amounts is None:
            continue
        if field in result.get("resources", {}):
            raise TypeError(f"{field} is set both in spec and by another argument; set only one of them")
        result["resources"] = {**result.get("resources", {}), field: dict(amounts)}
    return result
