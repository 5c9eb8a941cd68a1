"""The errors that this package raises."""

from __future__ import annotations

from typing import Any


class KruntimesError(Exception):
    """The base class of all errors in this package."""


class NotConfiguredError(KruntimesError):
    """The client could not find a cluster or its gateway. The message explains what to set."""


class NoClusterError(NotConfiguredError):
    """No cluster is configured, or its kubeconfig or credentials cannot be used."""


class NoGatewayError(NotConfiguredError):
    """The request needs the gateway, but the cluster has none, or your kubeconfig impersonates a user."""


class TransportError(KruntimesError):
    """The server did not respond. You can safely submit a task again with the same idempotency key."""


class WaitTimeoutError(KruntimesError, TimeoutError):
    """The timeout of a wait has passed. The task or WorkflowRun continues."""


class StatusError(KruntimesError):
    """The server rejected the request. Check `code` and `reason` instead of parsing the message."""

    def __init__(self, code: int, reason: str, message: str, retry_after_seconds: float | None = None) -> None:
        super().__init__(message)
        self.code = code
        """The HTTP status code."""
        self.reason = reason
        """A machine-readable reason, such as `NotFound`."""
        self.retry_after_seconds: float | None = retry_after_seconds
        """The number of seconds to wait before you retry, if the server specified one."""


class NoAgentError(StatusError):
    """Stored data cannot be read yet, because no agent of its store has responded. One is starting."""


class CallError(StatusError):
    """A function call failed, for example because the handler raised an error, timed out or crashed."""

    def __init__(self, code: int, reason: str, message: str, trace: str | None, retry_after_seconds: float | None) -> None:
        super().__init__(code, reason, message, retry_after_seconds)
        self.trace = trace
        """The stack trace of the handler, if there is one."""

    def __str__(self) -> str:
        return f"{self.args[0]}\n{self.trace}" if self.trace else str(self.args[0])


class FunctionNotReadyError(KruntimesError):
    """A function did not become ready, usually because its handler could not be loaded. The message has the details."""

    def __init__(self, name: str, why: str, run: str | None = None, serving_revision: int | None = None) -> None:
        serving = "" if serving_revision is None else f"\nRevision {serving_revision} is still serving calls."
        super().__init__(f"function {name} is not ready: {why}{serving}")
        self.why = why
        """The cause, without the name of the function."""
        self.run = run
        """The name of the Run that failed. Its log may have more details."""
        self.serving_revision = serving_revision
        """The number of the earlier revision that still serves the calls, if there is one."""


class FunctionCodeError(KruntimesError, ValueError):
    """The code of a function cannot be deployed. The message explains what to change."""


class FunctionAnswerError(KruntimesError):
    """The function's handler responded with an HTTP status of 400 or higher."""

    def __init__(self, name: str, code: int, answer: Any) -> None:
        super().__init__(f"function {name} returned HTTP {code}: {answer}")
        self.code = code
        """The HTTP status of the response."""
        self.answer = answer
        """The decoded body of the response."""


class ArtifactDamagedError(KruntimesError):
    """A download does not match the digest of the artifact. No file was written."""


class ArtifactNotReadableError(KruntimesError):
    """No Pod can read the artifact's store at the moment. The message explains what to do."""


class TaskFailedError(KruntimesError):
    """A task finished without succeeding."""

    def __init__(self, task: Any) -> None:
        detail = f"exit code {task.exit_code}" if task.exit_code is not None else task.reason or "no reason given"
        super().__init__(f"task {task.name} ended as {task.phase} ({detail}): {task.message or 'check its log for details'}")
        self.task = task
        """The finished `Task`."""


class _SessionError(KruntimesError):
    stdout: str = ""
    """The standard output of the command before it failed. Only `exec` sets it."""
    stderr: str = ""
    """The standard error of the command before it failed. Only `exec` sets it."""


class SessionEndedError(_SessionError):
    """The session has ended and its files are deleted, or it never opened. Open another session."""


class SessionOpenTimeoutError(SessionEndedError):
    """The session was not ready within `open_timeout_seconds`, and was cancelled."""

    def __init__(self, message: str, reason: str | None) -> None:
        super().__init__(message)
        self.reason = reason
        """Why the session was waiting, such as `InsufficientCapacity`."""


class OperationFailedError(_SessionError):
    """An operation in a session failed. The session is still open."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason
        """A machine-readable reason, such as `TimedOut`."""


ARTIFACT_NOT_READABLE = "ArtifactNotReadable"
NOT_SERVED = "NotServed"
"""The reason of a `StatusError` for a path that the server does not know, as opposed to a missing object."""


def is_unserved(error: Exception) -> bool:
    return isinstance(error, StatusError) and error.reason == NOT_SERVED


_call_reasons = frozenset(
    ["HandlerFailed", "InvalidInput", "CallTimeout", "WorkerLost", "AnswerTooLarge", "TooManyCalls", "Finalizing"]
    + ["NoReplicaReady"]
)


def error_of(code: int, body: Any, retry_after: str | None) -> StatusError:
    """Converts a Status response to an error."""
    status: dict[str, Any] = body if isinstance(body, dict) else {}
    reason = str(status.get("reason", "Unknown"))
    message = str(status.get("message", f"the server returned HTTP {code}"))
    seconds = float(retry_after) if retry_after and retry_after.isdigit() else None
    causes = (status.get("details") or {}).get("causes") or []
    if any(one.get("reason") == ARTIFACT_NOT_READABLE for one in causes):
        reason = ARTIFACT_NOT_READABLE
    if any(one.get("reason") == "NoAgent" for one in causes):
        return NoAgentError(code, reason, message, seconds)
    if reason not in _call_reasons:
        return StatusError(code, reason, message, seconds)
    trace = next((str(one["message"]) for one in causes if one.get("reason") == "Trace"), None)
    return CallError(code, reason, message, trace, seconds)
