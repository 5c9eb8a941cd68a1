"""Carries settings over to the next deployment of a function's code, in the same way as the TypeScript SDK."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from .errors import FunctionCodeError

_REPLACED = ("runtime", "source", "mode", "env", "resources")
_REPLACED_IN_FUNCTION = ("handler", "installDependencies", "idleTimeoutSeconds")
_DEFAULT_RUNTIMES = ("python", "node", "bash")
_RUN_ONLY = ("workspace", "timeout", "termination", "retryPolicy", "ttlSecondsAfterFinished")


def check_removed(remove_env: Sequence[str], env: Mapping[str, Any]) -> None:
    if isinstance(remove_env, str):
        raise TypeError(f"remove_env is {remove_env!r}, but it must be a list of names")
    for name in remove_env:
        if name in env:
            raise FunctionCodeError(f"the variable {name} is both set and removed; do only one of the two")


def kept_runtime(before: Mapping[str, Any]) -> str | None:
    """Returns the Runtime for a deployment that specifies none, or None if the language selects it."""
    runtime: str | None = before.get("runtime")
    return None if runtime in _DEFAULT_RUNTIMES else runtime


def with_kept_settings(spec: Mapping[str, Any], before: Mapping[str, Any], remove_env: Sequence[str]) -> dict[str, Any]:
    """Adds the settings that the deployment omits."""
    function = {**_without(before.get("mode", {}).get("function", {}), _REPLACED_IN_FUNCTION), **spec["mode"]["function"]}
    result = {**_without(before, (*_REPLACED, *_RUN_ONLY)), **spec, "mode": {"function": function}}
    # A variable keeps its position, because another order would create a revision.
    kept = [one for one in before.get("env", []) if one["name"] not in remove_env]
    if env := {one["name"]: one for one in [*kept, *spec.get("env", [])]}:
        result["env"] = list(env.values())
    if resources := {**before.get("resources", {}), **spec.get("resources", {})}:
        result["resources"] = resources
    return result


def _without(fields: Mapping[str, Any], names: Sequence[str]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if name not in names}
