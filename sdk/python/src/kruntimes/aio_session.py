"""A session, which is a sandbox for commands and files."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from time import monotonic
from typing import Any

from websockets.asyncio.connection import Connection
from websockets.exceptions import ConnectionClosed

from . import requests
from .aio_api import AsyncApi, AsyncFeature
from .aio_concurrency import sleep
from .aio_runs import drain_run, get_run
from .arguments import checked_env, milliseconds
from .errors import OperationError, SessionEndedError, StatusError, UnreachableError
from .models import CommandResult
from .operations import Operation

RECONNECT_TIMEOUT = 120
"""How long to keep trying to reach a session, in seconds."""
FINAL_CLOSE_CODES = (4000, 4001, 1009)
"""The session has ended, or a message was malformed or too large: another connection does not help."""


class AsyncSession(AsyncFeature):
    """A sandbox in which you run commands, and whose files persist between commands. Create it with
    `open_session()`.

    If the connection breaks, the session reconnects and resumes the operation after the last byte that it
    received.
    """

    def __init__(self, name: str, api: AsyncApi) -> None:
        self.name = name
        self._api = api
        # Each concurrent operation has its own connection.
        self._idle: list[Connection] = []

    async def exec(
        self,
        command: str | Sequence[str],
        *,
        input: str | bytes | None = None,
        directory: str | None = None,
        env: Mapping[str, str] | None = None,
        timeout: float | None = None,
        key: str | None = None,
        shell: str | None = None,
    ) -> CommandResult:
        """Runs an argument list or a command string, and waits for it to exit. A non-zero exit code is not an error.

        A command string runs in `shell`. The default is bash if the image has it, and `sh` otherwise. `input` is
        the standard input, `directory` is the working directory, and `env` adds environment variables. If you
        send a command again with the same `key`, it runs only once.

        After `timeout` seconds, including the time in the queue, this method raises `OperationError` with the
        output so far in `stdout` and `stderr`.
        """
        if shell is not None:
            if not isinstance(command, str):
                raise TypeError("shell applies only to a command string; remove it, or pass the command as a string")
            command = [shell, "-c", command]
        given = {
            **({"shell": command} if isinstance(command, str) else {"argv": list(command)}),
            "input": input is not None,
            "directory": directory,
            "env": env and checked_env(env),
            "timeoutMs": timeout and milliseconds(timeout),
        }
        operation = Operation({"command": {k: v for k, v in given.items() if v is not None}}, input, key)
        try:
            result = await self._run(operation)
        except (OperationError, SessionEndedError) as error:
            error.stdout, error.stderr = operation.text("stdout"), operation.text("stderr")
            raise
        stdout, stderr = operation.text("stdout"), operation.text("stderr")
        return CommandResult(result["exitCode"], stdout, stderr, result.get("message"), result.get("signal"))

    async def write_file(self, path: str | os.PathLike[str], content: str | bytes, *, append: bool = False) -> None:
        """Writes a file atomically, and creates its parent directories. Set `append` to add to an existing file."""
        await self._run(Operation({"writeFile": {"path": os.fspath(path), "append": append}}, content))

    async def read_file(self, path: str | os.PathLike[str]) -> bytes:
        """Returns the contents of a file. Raises `OperationError` with the reason `NotFound` if it does not exist."""
        operation = Operation({"readFile": {"path": os.fspath(path)}})
        await self._run(operation)
        return bytes(operation.output["stdout"])

    async def list_files(self, path: str | os.PathLike[str] = ".") -> list[str]:
        """Returns the sorted names of the entries in a directory."""
        names: list[str] = []
        request: dict[str, str | int] = {"path": os.fspath(path), "limit": 1000}
        while True:
            page = await self._run(Operation({"listFiles": request}))
            names += [file["name"] for file in page.get("files", [])]
            if "next" not in page:
                return names
            request = {**request, "after": page["next"]}

    async def close(self) -> None:
        """Ends the session, which then stores its artifacts. To wait for them, call `cluster.wait(session.name)`."""
        while self._idle:
            await self._idle.pop().close()
        await drain_run(self._api, self.name)

    async def __aenter__(self) -> AsyncSession:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def _run(self, operation: Operation) -> Mapping[str, Any]:
        while operation.result is None:
            socket = await self._connection()
            try:
                await socket.send(operation.begin())
                while operation.result is None:
                    for answer in operation.take(await socket.recv()):
                        await socket.send(answer)
                self._idle.append(socket)
            except ConnectionClosed as closed:
                if operation.result is None and closed.rcvd is not None and closed.rcvd.code in FINAL_CLOSE_CODES:
                    raise SessionEndedError(closed.rcvd.reason) from None
                await sleep(0.02)
            except BaseException:
                # This includes an interrupt, after which the command must not keep running.
                with suppress(ConnectionClosed):
                    await socket.send(operation.cancel())
                await socket.close()
                raise
        return operation.result

    async def _connection(self) -> Connection:
        with suppress(IndexError):
            return self._idle.pop()
        until, pause = monotonic() + RECONNECT_TIMEOUT, 0.02
        while True:
            try:
                return await self._api.socket(requests.session_socket(self.namespace, self.name), "v1.sessions.kruntimes.io")
            except (StatusError, UnreachableError) as error:
                if isinstance(error, StatusError):
                    await self._check(error)
                if monotonic() > until:
                    raise UnreachableError(f"could not reach session {self.name}: {error}") from error
            await sleep(pause)
            pause = min(2 * pause, 2)

    async def _check(self, error: StatusError) -> None:
        """Raises an error if the rejection is permanent."""
        if error.code == 409:
            # While the agent of its Pod restarts, a session is unreachable but has not ended.
            now = await get_run(self._api, "session", self.name)
            if now.done:
                raise SessionEndedError(f"session {self.name} is {now.phase}: {now.message}")
        elif error.code < 500 and error.code != 429:
            raise error
