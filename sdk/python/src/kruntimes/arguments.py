"""Checks of arguments that are easy to get wrong, so that the error names the argument."""

from __future__ import annotations

import math
from collections.abc import Mapping


def checked_env(env: Mapping[str, str]) -> dict[str, str]:
    return checked_strings("env", env)


def checked_strings(argument: str, values: Mapping[str, str] | None) -> dict[str, str]:
    for name, value in (values or {}).items():
        if not isinstance(value, str):
            raise TypeError(f"{argument}[{name!r}] is {value!r}, but it must be a string; convert it with str()")
    return dict(values or {})


def checked_name(argument: str, value: str, attribute: str = "name") -> str:
    """It is easy to pass an object, or another of its fields, instead of its name."""
    if not isinstance(value, str):
        raise TypeError(f"{argument} must be a string, but its type is {type(value).__name__}; pass the object's `{attribute}`")
    return value


def seconds(name: str, value: float | None) -> float | None:
    """Checks a duration."""
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise TypeError(f"{name} is {value!r}, but it must be a number of seconds, such as 300")
    if not value >= 0:
        raise ValueError(f"{name} must be 0 or more, but it is {value}")
    return value


def duration_of(name: str, value: float | None) -> str | None:
    """Converts seconds to a duration string for the spec of an object."""
    checked = seconds(name, value)
    if checked is None:
        return None
    if math.isinf(checked):
        raise ValueError(f"{name} must be finite; omit it to use the default")
    millis = math.ceil(round(checked * 1000, 3))
    return f"{millis}ms" if millis % 1000 else f"{millis // 1000}s"
