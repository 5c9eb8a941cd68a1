"""The requests and results of commands in a session. No I/O."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from .arguments import checked_env
from .errors import OperationFailedError
from .models import CommandExit


class TerminalSize(TypedDict):
    """The size of a terminal, such as `{"columns": 80, "rows": 24}`."""

    columns: int
    """The width in characters."""
    rows: int
    """The height in lines."""


def exit_of(id: str, result: Mapping[str, Any]) -> CommandExit:
    if "exitCode" not in result:
        raise OperationFailedError("Conflict", f"operation {id} is not a command")
    return CommandExit.from_json(result)


def command_of(
    command: str | Sequence[str],
    shell: str | None,
    env: Mapping[str, str] | None,
    timeout_seconds: float | None,
    **fields: object,
) -> dict[str, Any]:
    if shell is not None:
        if not isinstance(command, str):
            raise TypeError("shell applies only to a command string; remove it, or pass the command as a string")
        command = [shell, "-c", command]
    program = {"shell": command} if isinstance(command, str) else {"argv": list(command)}
    timeout = None if timeout_seconds is None else math.ceil(round(timeout_seconds * 1000, 3))
    return {"command": given(**program, **fields, env=env and checked_env(env), timeoutMs=timeout)}


def given(**fields: object) -> dict[str, Any]:
    """Returns the fields that are set. Every flag of the session protocol is false by default."""
    return {name: value for name, value in fields.items() if value is not None and value is not False}


def checked_size(size: TerminalSize) -> TerminalSize:
    """The server responds to a malformed `resize` by closing the connection, which would fail every other operation too."""
    values = [size.get("columns"), size.get("rows")] if isinstance(size, dict) and len(size) == 2 else [None]
    if not all(type(value) is int and 1 <= value <= 10_000 for value in values):
        raise ValueError(f'the terminal size is {size!r}; use integers of 1 to 10000, as in {{"columns": 80, "rows": 24}}')
    return size
