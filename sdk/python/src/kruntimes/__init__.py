"""Run tasks, call functions and open sessions on warm Pods in Kubernetes.

Start with `from kruntimes import connect`.
"""

from .aio import AsyncCluster, connect_async
from .aio_session import AsyncSession
from .client import Cluster, connect
from .errors import (
    CallError,
    KruntimesError,
    NotConfiguredError,
    OperationError,
    SessionEndedError,
    SessionOpenTimeoutError,
    StatusError,
    TaskFailedError,
    UnreachableError,
)
from .models import Artifact, CommandResult, LogLine, Task
from .session import Session

__all__ = [
    "Artifact",
    "AsyncCluster",
    "AsyncSession",
    "CallError",
    "Cluster",
    "CommandResult",
    "KruntimesError",
    "LogLine",
    "NotConfiguredError",
    "OperationError",
    "Session",
    "SessionEndedError",
    "SessionOpenTimeoutError",
    "StatusError",
    "Task",
    "TaskFailedError",
    "UnreachableError",
    "connect",
    "connect_async",
]
