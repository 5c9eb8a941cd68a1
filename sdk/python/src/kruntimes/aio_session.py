"""A session, which is a sandbox for commands and files."""

from __future__ import annotations

from .aio_api import AsyncApi
from .aio_commands import AsyncCommandMethods
from .aio_connection import AsyncSessionConnection
from .aio_directory_watch import AsyncWatchMethods
from .aio_files import AsyncFileMethods
from .aio_folders import AsyncFolderMethods
from .aio_processes import AsyncProcessMethods
from .aio_interpreter import AsyncInterpreterMethods
from .aio_ports import AsyncPortMethods
from .aio_runs import drain_run
from .aio_snapshots import AsyncSessionSnapshotMethods
from .aio_timeout import AsyncTimeoutMethods


class AsyncSession(
    AsyncCommandMethods,
    AsyncSessionSnapshotMethods,
    AsyncProcessMethods,
    AsyncFolderMethods,
    AsyncFileMethods,
    AsyncTimeoutMethods,
    AsyncPortMethods,
    AsyncWatchMethods,
    AsyncInterpreterMethods,
):
    """A sandbox in which you run commands, and whose files persist between commands. Create it with
    `open_session()`.

    Several threads or tasks can use a session at the same time. If the connection breaks, the session reconnects and
    resumes each operation after the last byte that it received.
    """

    def __init__(self, name: str, api: AsyncApi) -> None:
        self.name = name
        self._api = api
        self._connection = AsyncSessionConnection(name, api)

    async def disconnect(self) -> None:
        """Closes this client's connection. The session and its commands keep running, so you can join it later."""
        await self._connection.close()

    async def close(self) -> None:
        """Ends the session. This client's commands are cancelled, other clients' commands finish, and then the session
        stores its artifacts. To wait for them, call `cluster.wait_for_task(session.name)`.
        """
        self._connection.cancel_all()
        try:
            await self._connection.close()
        finally:
            await drain_run(self._api, self.name)

    async def __aenter__(self) -> AsyncSession:
        return self

    async def __aexit__(self, *_: object) -> None:
        # A drain or another client may have paused the session, and closing it would discard its files.
        await (self.disconnect() if await self._is_paused() else self.close())
