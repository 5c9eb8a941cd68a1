"""The objects that the client returns."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Artifact:
    """A file or directory that a task has stored."""

    name: str
    """The name of the artifact, which you pass to `download`."""
    type: str
    """`File` or `Directory`. A directory is stored as a gzip-compressed tar archive."""
    size_bytes: int
    """The size of the stored file or archive, in bytes."""
    digest: str
    """The digest of the contents: `sha256:` followed by 64 hexadecimal digits."""


@dataclass(frozen=True)
class Task:
    """A snapshot of a task. It does not update when the task changes."""

    name: str
    """The name of the task's Run."""
    namespace: str
    """The namespace of the task's Run."""
    phase: str
    """`Pending`, `Scheduled` or `Running`, and finally `Succeeded`, `Failed`, `Timeout` or `Cancelled`."""
    done: bool
    """Whether the task has finished, successfully or not."""
    reason: str | None = None
    """A machine-readable reason for the phase."""
    message: str | None = None
    """A human-readable explanation of the phase."""
    exit_code: int | None = None
    """The exit code of the program, if it has exited."""
    outputs: dict[str, str] = field(default_factory=dict)
    """The values that the program wrote to the file `$KRUNTIME_OUTPUTS`."""
    artifacts: tuple[Artifact, ...] = ()
    """The artifacts that the task has stored."""

    @property
    def succeeded(self) -> bool:
        """Whether the phase is `Succeeded`."""
        return self.phase == "Succeeded"


@dataclass(frozen=True)
class LogLine:
    """A line that a task or function has printed."""

    stream: str
    """`stdout`, `stderr`, or `system` for messages from kruntimes."""
    message: str
    """The text of the line."""
    time: str | None = None
    """The timestamp of the line."""


@dataclass(frozen=True)
class Revision:
    """A version of a function's code and settings."""

    number: int
    """The number that you pass to `rollback_function`."""
    deployed: bool
    """Whether a rollout of the revision has completed."""
    creation_time: str
    """The time at which the rollout began."""
    failure: str | None = None
    """Why a replica of the revision failed recently."""


@dataclass(frozen=True)
class Function:
    """A snapshot of a Function. It does not update when the Function changes."""

    name: str
    """The name that you pass to `call`."""
    runtime: str
    """The Runtime that executes the replicas."""
    phase: str
    """The phase of the latest rollout: `Pending`, `Progressing`, `Deployed`, `Failed` or `Terminating`."""
    ready_replicas: int
    """The number of replicas that accept calls."""
    min_replicas: int
    """The minimum number of replicas. Without autoscaling, it is equal to the maximum."""
    max_replicas: int
    """The maximum number of replicas."""
    revision: int | None = None
    """The number of the latest revision."""
    deployed_revision: int | None = None
    """The number of the last revision whose rollout completed."""
    revisions: tuple[Revision, ...] = ()
    """The revisions that are kept, oldest first."""
    reason: str | None = None
    """A machine-readable reason for the current state."""
    message: str | None = None
    """A human-readable explanation of the current state."""


def function_of(value: dict[str, Any]) -> Function:
    spec, status = value["spec"], value.get("status", {})
    replicas, autoscaling = spec.get("replicas", 1), spec.get("autoscaling", {})
    return Function(
        name=value["metadata"]["name"],
        runtime=spec["template"]["spec"]["runtime"],
        phase=status.get("phase", "Pending"),
        ready_replicas=status.get("readyReplicas", 0),
        min_replicas=autoscaling.get("minReplicas", replicas),
        max_replicas=autoscaling.get("maxReplicas", replicas),
        revision=status.get("revision"),
        deployed_revision=status.get("deployedRevision"),
        revisions=tuple(
            Revision(one["number"], one.get("deployed", False), one["creationTime"], one.get("failure", {}).get("message"))
            for one in status.get("revisions", [])
        ),
        reason=status.get("reason"),
        message=status.get("message"),
    )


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
    """The result of a command in a session, whether it succeeded or failed."""

    exit_code: int
    """The exit code. If a signal ended the command, this is 128 plus the signal number."""
    stdout: str
    """The standard output of the command."""
    stderr: str
    """The standard error of the command."""
    message: str | None = field(default=None, compare=False)
    """Explains why the command could not start (exit codes 126 and 127), or reports that it ran out of memory."""
    signal: str | None = field(default=None, compare=False)
    """The signal that ended the command, such as `SIGKILL`."""
