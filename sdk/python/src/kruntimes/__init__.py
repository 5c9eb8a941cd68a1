"""Run tasks, deploy and call functions, and open sessions on warm Pods in Kubernetes.

Start with `from kruntimes import connect`.
"""

from .aio import AsyncCluster, connect_async
from .aio_session import AsyncSession
from .client import Cluster, connect
from .errors import (
    CallError,
    FunctionNotReadyError,
    KruntimesError,
    NotConfiguredError,
    OperationError,
    SessionEndedError,
    SessionOpenTimeoutError,
    StatusError,
    TaskFailedError,
    UnreachableError,
)
from .models import Artifact, CommandResult, Function, LogLine, Revision, Task
from .session import Session

__all__ = [
    "Artifact",
    "AsyncCluster",
    "AsyncSession",
    "CallError",
    "Cluster",
    "CommandResult",
    "Function",
    "FunctionNotReadyError",
    "KruntimesError",
    "LogLine",
    "NotConfiguredError",
    "OperationError",
    "Revision",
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
