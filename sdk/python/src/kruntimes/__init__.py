"""Run tasks, deploy and call functions, and open sessions on warm Pods in Kubernetes.

Start with `from kruntimes import connect`.
"""

from .aio import AsyncCluster, connect_async
from .aio_session import AsyncSession
from .client import Cluster, connect
from .code_results import CodeExecution, CodeResult
from .errors import (
    ArtifactDamagedError,
    ArtifactNotReadableError,
    CallError,
    FunctionAnswerError,
    FunctionCodeError,
    FunctionNotReadyError,
    KruntimesError,
    NoClusterError,
    NoGatewayError,
    NotConfiguredError,
    OperationError,
    OperationFailedError,
    SessionEndedError,
    SessionOpenTimeoutError,
    StatusError,
    TaskFailedError,
    TransportError,
    UnreachableError,
    WaitTimeoutError,
)
from .models import Artifact, CodeContext, CodeError, CodeTable, CommandResult, Function, LogLine, Revision, Task
from .session import Session

__all__ = [
    "Artifact",
    "ArtifactDamagedError",
    "ArtifactNotReadableError",
    "AsyncCluster",
    "AsyncSession",
    "CallError",
    "Cluster",
    "CodeContext",
    "CodeError",
    "CodeExecution",
    "CodeResult",
    "CodeTable",
    "CommandResult",
    "Function",
    "FunctionAnswerError",
    "FunctionCodeError",
    "FunctionNotReadyError",
    "KruntimesError",
    "LogLine",
    "NoClusterError",
    "NoGatewayError",
    "NotConfiguredError",
    "OperationError",
    "OperationFailedError",
    "Revision",
    "Session",
    "SessionEndedError",
    "SessionOpenTimeoutError",
    "StatusError",
    "Task",
    "TaskFailedError",
    "TransportError",
    "UnreachableError",
    "WaitTimeoutError",
    "connect",
    "connect_async",
]
