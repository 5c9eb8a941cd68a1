"""What can go wrong, and what to do about it."""

from __future__ import annotations

from typing import Any


class KruntimesError(Exception):
    """Everything that this package raises."""


class NotConfiguredError(KruntimesError):
    """Nothing says where the cluster is. The message tells what to set."""


class UnreachableError(KruntimesError):
    """There was no answer. A task may be submitted again under its idempotency key."""


class StatusError(KruntimesError):
    """The platform refused. Decide by `code` and `reason`, never by the text."""

    def __init__(self, code: int, reason: str, message: str, retry_after: float | None = None) -> None:
        super().__init__(message)
        self.code = code
        self.reason = reason
        self.retry_after = retry_after
        """Seconds to wait before trying again, where trying again makes sense."""


class CallError(StatusError):
    """A function has no answer: its handler failed, hung, or ended."""

    def __init__(self, code: int, reason: str, message: str, trace: str | None, retry_after: float | None) -> None:
        super().__init__(code, reason, message, retry_after)
        self.trace = trace
        """Where in the handler it happened."""

    def __str__(self) -> str:
        return f"{self.args[0]}\n{self.trace}" if self.trace else str(self.args[0])


class TaskFailedError(KruntimesError):
    """A task ended, and not well."""

    def __init__(self, task: Any) -> None:
        how = f"exit code {task.exit_code}" if task.exit_code is not None else task.reason or "no reason given"
        super().__init__(f"task {task.name} ended as {task.phase} ({how}): {task.message or 'its log may say why'}")
        self.task = task


class _SessionError(KruntimesError):
    stdout: str = ""
    """What the command printed before it failed. Only `exec` sets it."""
    stderr: str = ""


class SessionEndedError(_SessionError):
    """The session has ended and its files are deleted, or it never opened. Open another session."""


class SessionOpenTimeoutError(SessionEndedError):
    """The session was not ready within `open_timeout`, and was cancelled."""

    def __init__(self, message: str, reason: str | None) -> None:
        super().__init__(message)
        self.reason = reason
        """Why the session was waiting, such as `InsufficientCapacity`."""


class OperationError(_SessionError):
    """An operation of a session failed. The session is still open. Decide by `reason`, such as `TimedOut`."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(message)
        self.reason = reason


_call_reasons = frozenset(
    ["HandlerFailed", "InvalidInput", "CallTimeout", "WorkerLost", "AnswerTooLarge", "TooManyCalls", "Finalizing"]
)


def error_of(code: int, body: Any, retry_after: str | None) -> StatusError:
    """The error for an answer that is a Status."""
    status: dict[str, Any] = body if isinstance(body, dict) else {}
    reason = str(status.get("reason", "Unknown"))
    message = str(status.get("message", f"the server answered {code}"))
    seconds = float(retry_after) if retry_after and retry_after.isdigit() else None
    if reason not in _call_reasons:
        return StatusError(code, reason, message, seconds)
    causes = (status.get("details") or {}).get("causes") or []
    trace = next((str(one["message"]) for one in causes if one.get("reason") == "Trace"), None)
    return CallError(code, reason, message, trace, seconds)
