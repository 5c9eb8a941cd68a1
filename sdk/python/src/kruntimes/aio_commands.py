"""The commands of a session."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Mapping, Sequence

from .aio_concurrency import AsyncWorker
from .aio_connection import AsyncOperation, AsyncSessionFeature
from .arguments import seconds
from .commands import TerminalSize, checked_size, command_of, exit_of
from .content import AsyncContent
from .errors import OperationFailedError, SessionEndedError
from .models import CommandExit, CommandResult
from .operations import OutputPiece


class AsyncSessionCommand:
    """A running command in a session. Create it with `spawn()` or `attach()`."""

    def __init__(self, operation: AsyncOperation, has_input: bool) -> None:
        self.id: str = operation.id
        """The ID of the command, which another client can pass to `attach()`."""
        self._operation = operation
        self._has_input = has_input

    async def started(self) -> bool:
        """Waits until the command is running. Returns false if it never started; `result()` then has the reason."""
        return await self._operation.started()

    def output(self) -> AsyncGenerator[OutputPiece, None]:
        """Yields the live output until the command ends. Reading slowly slows down the command. If you leave the loop,
        a later loop continues with the next chunk.
        """
        return self._operation.output()

    async def result(self) -> CommandExit:
        """Waits for the command to exit. Unless it runs in the background, read its output first.

        Raises `OperationFailedError` if the command was cancelled or timed out, and `SessionEndedError` if the session has
        ended.
        """
        return exit_of(self.id, await self._operation.result())

    async def write(self, data: str | bytes) -> None:
        """Writes to the command's standard input, and waits until the session has accepted the data."""
        self._check_input()
        await self._operation.write(data)

    async def end(self) -> None:
        """Closes the command's standard input."""
        self._check_input()
        await self._operation.write(b"", end=True)

    async def resize(self, size: TerminalSize) -> None:
        """Changes the size of the command's terminal."""
        await self._operation.send({"type": "resize", **checked_size(size)})

    async def cancel(self) -> None:
        """Stops every process of the command with SIGTERM, followed by SIGKILL after two seconds.

        A queued command is removed from the queue.
        """
        await self._operation.cancel()

    def _check_input(self) -> None:
        if not self._has_input:
            raise TypeError("the command has no standard input; pass input=True to spawn()")


class AsyncCommandMethods(AsyncSessionFeature):
    async def exec(
        self,
        command: str | Sequence[str],
        *,
        input: AsyncContent | None = None,
        directory: str | None = None,
        env: Mapping[str, str] | None = None,
        timeout_seconds: float | None = None,
        id: str | None = None,
        shell: str | None = None,
    ) -> CommandResult:
        """Runs an argument list or a command string, and waits for it to exit. A non-zero exit code is not an error.

        A command string runs in `shell`. The default is bash if the image has it, and `sh` otherwise. `input` is
        the standard input: a string, bytes, a binary file or an iterable of bytes. `directory` is the working
        directory, and `env` adds environment variables. If you send a command again with the same `id`, it runs only
        once. After a pause or a move to another Pod, a command whose result you have received can run again.

        After `timeout_seconds`, including the time in the queue, this method raises `OperationFailedError` with the
        output so far in `stdout` and `stderr`.
        """
        limit = seconds("timeout_seconds", timeout_seconds)
        request = command_of(command, shell, env, limit, directory=directory, input=input is not None)
        output = {"stdout": bytearray(), "stderr": bytearray()}

        def text() -> tuple[str, str]:
            return output["stdout"].decode(errors="replace"), output["stderr"].decode(errors="replace")

        try:
            async with self._connection.operation(request, id) as operation:
                if isinstance(input, (str, bytes)):
                    operation.enqueue(input, end=True)
                elif input is not None:
                    # The command may read more input only after its output has been read.
                    AsyncWorker(operation.feed, input)
                async for piece in operation.output():
                    output[piece.stream] += piece.data
                end = exit_of(operation.id, await operation.result())
        except (OperationFailedError, SessionEndedError) as error:
            error.stdout, error.stderr = text()
            raise
        stdout, stderr = text()
        return CommandResult(end.exit_code, stdout, stderr, end.message, end.signal)

    async def spawn(
        self,
        command: str | Sequence[str],
        *,
        input: bool = False,
        terminal: TerminalSize | None = None,
        background: bool = False,
        directory: str | None = None,
        env: Mapping[str, str] | None = None,
        timeout_seconds: float | None = None,
        id: str | None = None,
        shell: str | None = None,
    ) -> AsyncSessionCommand:
        """Starts a command without waiting for it to exit, so that you can stream its input and output.

        Set `input` to send standard input with `write()`, and `terminal` to run the command in a terminal of that size.
        Set `background` for servers and other long-running commands. A background command starts immediately, does not
        block other commands, and has no default timeout. You do not need to read its output. The other arguments are
        the same as for `exec()`.
        """
        if not isinstance(input, bool):
            raise TypeError("input must be True or False; send the data with write(), or use exec()")
        limit = seconds("timeout_seconds", timeout_seconds)
        request = command_of(
            command, shell, env, limit, directory=directory, input=input, terminal=terminal, background=background
        )
        operation = self._connection.begin(request, id)
        try:
            await operation.answered()
        except BaseException:
            await operation.abandon()
            raise
        return AsyncSessionCommand(operation, has_input=input or terminal is not None)

    async def attach(self, id: str) -> AsyncSessionCommand:
        """Attaches to a command, which another client may have started. If there is no such command, `result()` raises
        `OperationFailedError` with the reason `NotFound`.

        The output starts with what no other client has read, and `after_gap` marks missing output. Only one client at a
        time should write input.
        """
        operation = self._connection.begin(None, id)
        await operation.answered()
        return AsyncSessionCommand(operation, has_input=True)
