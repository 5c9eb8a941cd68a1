"""Run tasks, deploy and call functions, and open sessions on warm Pods in Kubernetes.

Start with `from kruntimes import connect`.
"""

from .aio import AsyncCluster, connect_async
from .aio_commands import AsyncSessionCommand
from .aio_directory_watch import AsyncDirectoryWatch
from .aio_ports import AsyncPortForward
from .aio_session import AsyncSession
from .batch_files import BatchFilesError, LocalFiles
from .batches import BatchStoppedError
from .client import Cluster, connect
from .code_results import CodeExecution, CodeResult
from .commands import TerminalSize
from .definitions import WorkflowFileError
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
    OperationFailedError,
    SessionEndedError,
    SessionOpenTimeoutError,
    StatusError,
    TaskFailedError,
    TransportError,
    WaitTimeoutError,
)
from .models import Artifact, CodeContext, CodeError, CodeTable, CommandResult, Function, LogLine, Revision, SessionInfo, Task, TaskUsage
from .models import CommandExit, FileEvent, FolderResult, OperationInfo, ProcessInfo, SessionFile, SkippedEntry
from .operations import OutputPiece
from .models import PortUrl
from .models import BatchInfo, ItemError, ItemFile, ItemResult
from .models import ActionResult, Gate, JobArtifact, JobInfo, PlannedJobInfo, ReuseInfo, StepInfo, WorkflowRunInfo
from .models import Snapshot
from .session import Session
from .workflows import ActionError, StepLogLine, WorkflowFailedError
from .sync_ports import PortForward
from .sync_commands import SessionCommand
from .sync_directory_watch import DirectoryWatch

__all__ = [
    "ActionError",
    "ActionResult",
    "Artifact",
    "ArtifactDamagedError",
    "ArtifactNotReadableError",
    "AsyncCluster",
    "AsyncDirectoryWatch",
    "AsyncPortForward",
    "AsyncSession",
    "AsyncSessionCommand",
    "BatchFilesError",
    "BatchInfo",
    "BatchStoppedError",
    "CallError",
    "Cluster",
    "CodeContext",
    "CodeError",
    "CodeExecution",
    "CodeResult",
    "CodeTable",
    "CommandExit",
    "CommandResult",
    "DirectoryWatch",
    "FileEvent",
    "FolderResult",
    "Function",
    "FunctionAnswerError",
    "FunctionCodeError",
    "FunctionNotReadyError",
    "Gate",
    "ItemError",
    "ItemFile",
    "ItemResult",
    "LocalFiles",
    "JobArtifact",
    "JobInfo",
    "KruntimesError",
    "LogLine",
    "NoClusterError",
    "NoGatewayError",
    "NotConfiguredError",
    "OperationFailedError",
    "OperationInfo",
    "OutputPiece",
    "PlannedJobInfo",
    "ProcessInfo",
    "PortForward",
    "PortUrl",
    "ReuseInfo",
    "Revision",
    "Session",
    "SessionCommand",
    "SessionEndedError",
    "SessionInfo",
    "SessionFile",
    "SessionOpenTimeoutError",
    "SkippedEntry",
    "Snapshot",
    "StatusError",
    "StepInfo",
    "StepLogLine",
    "Task",
    "TaskFailedError",
    "TaskUsage",
    "TerminalSize",
    "TransportError",
    "WaitTimeoutError",
    "WorkflowFailedError",
    "WorkflowFileError",
    "WorkflowRunInfo",
    "connect",
    "connect_async",
]
