"""Checks of arguments that are easy to get wrong, so that the error names the argument."""

from __future__ import annotations

from collections.abc import Mapping


def checked_env(env: Mapping[str, str]) -> dict[str, str]:
    for name, value in env.items():
        if not isinstance(value, str):
            raise TypeError(f"env[{name!r}] is {value!r}, but it must be a string; convert it with str()")
    return dict(env)


def milliseconds(timeout: float) -> int:
    if not isinstance(timeout, (int, float)):
        raise TypeError(f"timeout is {timeout!r}, but it must be a number of seconds, such as 300")
    return round(timeout * 1000)


def duration(timeout: str) -> str:
    if not isinstance(timeout, str):
        raise TypeError(f'timeout is {timeout!r}, but it must be a duration string, such as "30s" or "5m"')
    return timeout
