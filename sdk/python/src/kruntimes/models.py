"""What the platform answers with."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Artifact:
    """Something that a task has stored."""

    name: str
    type: str
    """`File`, or `Directory`: a tar archive, compressed with gzip."""
    size_bytes: int
    digest: str
    """`sha256:` and 64 hexadecimal digits."""


@dataclass(frozen=True)
class Task:
    """A task as it was when it was asked about."""

    name: str
    namespace: str
    phase: str
    """`Pending`, `Scheduled`, `Running`, and in the end `Succeeded`, `Failed`, `Timeout` or `Cancelled`."""
    done: bool
    reason: str | None = None
    message: str | None = None
    exit_code: int | None = None
    outputs: dict[str, str] = field(default_factory=dict)
    """What its program wrote to the file `$KRUNTIME_OUTPUTS`."""
    artifacts: tuple[Artifact, ...] = ()

    @property
    def succeeded(self) -> bool:
        return self.phase == "Succeeded"


@dataclass(frozen=True)
class LogLine:
    """A line that a task or function has printed."""

    stream: str
    """`stdout`, `stderr`, or `system` for words of the platform."""
    message: str
    time: str | None = None


def task_of(value: dict[str, Any]) -> Task:
    artifacts = tuple(
        Artifact(one["name"], one["type"], one["sizeBytes"], one["digest"]) for one in value.get("artifacts", [])
    )
    return Task(
        name=value["name"],
        namespace=value["namespace"],
        phase=value["phase"],
        done=value["done"],
        reason=value.get("reason"),
        message=value.get("message"),
        exit_code=value.get("exitCode"),
        outputs=value.get("outputs", {}),
        artifacts=artifacts,
    )


@dataclass(frozen=True)
class CommandResult:
    """How a command of a session ended: also when it failed."""

    exit_code: int
    """128 and the number of the signal where one ended it."""
    stdout: str
    stderr: str
    message: str | None = field(default=None, compare=False)
    """Why the command could not start (exit codes 126 and 127), or that it ran out of memory."""
    signal: str | None = field(default=None, compare=False)
    """The signal that ended the command, such as `SIGKILL`."""
