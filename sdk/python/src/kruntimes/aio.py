"""The client for a cluster, which combines the methods of all features."""

from __future__ import annotations

import os
from types import TracebackType

from . import endpoints
from .aio_api import AsyncApi
from .aio_artifacts import AsyncArtifactMethods
from .aio_archive import AsyncArchiveMethods
from .aio_batches import AsyncBatchMethods
from .aio_calls import AsyncCallMethods
from .aio_functions import AsyncFunctionMethods
from .aio_logs import AsyncLogMethods
from .aio_sessions import AsyncSessionMethods
from .aio_snapshots import AsyncSnapshotMethods
from .aio_tasks import AsyncTaskMethods
from .aio_workflow_actions import AsyncWorkflowActionMethods
from .aio_workflows import AsyncWorkflowMethods
from .arguments import seconds
from .retries import RETRY_TIMEOUT


class AsyncCluster(
    AsyncTaskMethods,
    AsyncWorkflowMethods,
    AsyncWorkflowActionMethods,
    AsyncArchiveMethods,
    AsyncSessionMethods,
    AsyncSnapshotMethods,
    AsyncFunctionMethods,
    AsyncCallMethods,
    AsyncBatchMethods,
    AsyncLogMethods,
    AsyncArtifactMethods,
):
    """A client for a cluster that runs kruntimes. Create it with `connect_async()`.

    Requests use the permissions of your token or kubeconfig user. Use the client as a context manager, or call
    `close()` when you are done.
    """

    def __init__(self, target: endpoints.Endpoints, retry_timeout: float = RETRY_TIMEOUT) -> None:
        self._api = AsyncApi(target, retry_timeout)

    async def close(self) -> None:
        """Closes the client's HTTP connections. The synchronous client defers that while a thread waits for a response."""
        await self._api.close()

    async def __aenter__(self) -> AsyncCluster:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.close()


def connect_async(
    *,
    gateway: str | None = None,
    token: str | None = None,
    ca: str | None = None,
    namespace: str | None = None,
    kubeconfig: str | os.PathLike[str] | None = None,
    context: str | None = None,
    retry_timeout_seconds: float | None = None,
) -> AsyncCluster:
    """Returns a client for a cluster.

    By default, the client connects to the API server as kubectl does. It reads the file in `kubeconfig`, the files in
    `KUBECONFIG` or `~/.kube/config`, and in a Pod without a kubeconfig it uses the service account. `context` defaults to
    the current context, and `namespace` to the namespace of the context or the Pod.

    To connect through the gateway instead, pass its https URL in `gateway`, a bearer token in `token`, and optionally the path
    of a CA certificate in `ca`. These default to `KRUNTIMES_GATEWAY`, `KRUNTIMES_TOKEN` and `KRUNTIMES_CA`.

    Requests other than function calls are retried after a 429, a 5xx or a broken connection, for `retry_timeout_seconds`
    (default: 120). Raises `NoClusterError` if no cluster is configured, or if the API
    server cannot be reached or rejects your credentials.
    """
    timeout = seconds("retry_timeout_seconds", retry_timeout_seconds)
    target = endpoints.find(gateway, token, ca, namespace, kubeconfig, context)
    return AsyncCluster(target, RETRY_TIMEOUT if timeout is None else timeout)
