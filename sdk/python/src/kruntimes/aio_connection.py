"""The connection to a session, and the operations that use it."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from time import monotonic
from typing import Any

from websockets.asyncio.connection import Connection
from websockets.exceptions import ConnectionClosed

from . import requests
from .aio_api import AsyncApi, AsyncFeature
from .aio_concurrency import AsyncWorker, sleep
from .aio_heartbeat import AsyncAgentSocket, SilentConnectionError
from .aio_runs import get_run
from .content import AsyncContent, async_chunks_of
from .errors import OperationFailedError, SessionEndedError, StatusError, TransportError
from .messages import ServerMessage
from .monitor import AsyncMonitor
from .operations import OperationState, OutputPiece, decode, encode

RECONNECT_SECONDS = 120
"""How long to keep trying to reach a session."""
FINAL_CLOSE_CODES = (4000, 4001, 1009)
"""The session has ended, or a message was malformed or too large: another connection does not help."""
FLUSH_SECONDS = 2
"""How long to wait for a last message to be sent, such as a cancellation before the program exits."""


class AsyncSessionFeature(AsyncFeature):
    """The base of the classes that add methods to a session."""

    name: str
    """The name of the session."""
    _connection: AsyncSessionConnection


class AsyncSessionConnection:
    """One WebSocket for all operations of a session. It is opened when an operation needs it. If it breaks, each
    operation resumes after its last event on a new WebSocket, so that no event is lost or duplicated.
    """

    def __init__(self, name: str, api: AsyncApi) -> None:
        self.monitor = AsyncMonitor()
        self._name = name
        self._api = api
        self._on_disconnect: list[Callable[[], None]] = []
        self._operations: dict[str, OperationState] = {}
        self._lists: list[OperationState] = []
        self._outbox: list[bytes] = []
        self._socket: Connection | None = None
        self._is_running = False
        self._closed: SessionEndedError | None = None

    def begin(self, content: Mapping[str, Any] | None, id: str | None = None) -> AsyncOperation:
        """Starts an operation. Without content, it attaches to an existing operation."""
        state = OperationState(content, id, self._send)
        with self.monitor:
            if known := self._operations.get(state.id):
                if content not in (None, known.content):
                    raise OperationFailedError("Conflict", f"the ID {state.id} is already used for a different operation")
                return AsyncOperation(self, known)
            self._start()
            self._operations[state.id] = state
            state.begin()
        return AsyncOperation(self, state)

    @asynccontextmanager
    async def operation(self, content: Mapping[str, Any], id: str | None = None) -> AsyncIterator[AsyncOperation]:
        """Starts an operation, and cancels it if it is unfinished when the block ends, for example on an interrupt."""
        # The output of an operation has one reader, so a second call with the same ID waits for the first.
        await self.monitor.until(lambda: id not in self._operations)
        operation = self.begin(content, id)
        try:
            yield operation
        finally:
            await operation.abandon()

    async def run(self, content: Mapping[str, Any], input: AsyncContent | None = None) -> Mapping[str, Any]:
        """Performs an operation that has no output, and returns its result."""
        async with self.operation(content) as operation:
            if input is not None:
                await operation.feed(input)
            return await operation.result()

    async def list_operations(self) -> Mapping[str, Any]:
        request = OperationState(None, None, self._send)
        with self.monitor:
            self._start()
            self._lists.append(request)
            self._send(encode({"type": "list"}))
        return await AsyncOperation(self, request).result()

    async def connect(self) -> None:
        """Connects now instead of at the first operation. Raises the reason if that is not possible."""
        await self.list_operations()

    def on_disconnect(self, callback: Callable[[], None]) -> None:
        """Calls a function that does not block, once this client has disconnected or learns that the session has ended."""
        with self.monitor:
            if self._closed is None:
                self._on_disconnect.append(callback)
                self._start()
            else:
                callback()

    async def flush(self) -> None:
        await self.monitor.until(lambda: not self._outbox, FLUSH_SECONDS)

    def cancel_all(self) -> None:
        with self.monitor:
            for state in self._operations.values():
                state.cancel()

    async def close(self) -> None:
        """Disconnects. Running operations continue in the session."""
        await self.flush()
        with self.monitor:
            self._fail_all(SessionEndedError("this client has closed its connection to the session"))
            socket = self._socket
        if socket is not None:
            await socket.close()

    def _send(self, message: bytes) -> None:
        # Without a socket the message is dropped, because operations repeat their messages on a new socket.
        if self._socket is not None:
            self._outbox.append(message)

    def _start(self) -> None:
        if self._closed is not None:
            raise SessionEndedError(*self._closed.args)
        if not self._is_running:
            AsyncWorker(self._keep_connected)
            self._is_running = True

    async def _keep_connected(self) -> None:
        try:
            # Even an idle client reconnects, because a connection renews the session's lease.
            while True:
                await self._serve(await self._open_socket())
                await sleep(0.02)
        except BaseException as error:
            # Unless the session has ended, a later operation tries again.
            with self.monitor:
                self._is_running = False
                self._fail_all(error)
            if not isinstance(error, Exception):
                raise

    async def _open_socket(self) -> AsyncAgentSocket:
        request = requests.session_socket(self._api.namespace, self._name)
        until, pause = monotonic() + RECONNECT_SECONDS, 0.02
        while self._closed is None:
            try:
                return await self._api.agent_socket(request, "v1.sessions.kruntimes.io")
            except (StatusError, TransportError) as error:
                if isinstance(error, StatusError) and await self._is_moving(error):
                    until = monotonic() + RECONNECT_SECONDS
                if monotonic() > until:
                    raise TransportError(f"could not reach session {self._name}: {error}") from error
            await sleep(pause)
            pause = min(2 * pause, 2)
        raise self._closed

    async def _is_moving(self, error: StatusError) -> bool:
        """Whether the session is on its way to another Pod. Raises if another connection does not help."""
        if error.code == 409:
            # While the agent of its Pod restarts, a session is unreachable but has not ended.
            now = await get_run(self._api, "session", self._name)
            if now.done:
                raise SessionEndedError(f"session {self._name} is {now.phase}: {now.message}")
            return now.phase in ("Pending", "Scheduled", "Running")
        if error.code < 500 and error.code != 429:
            raise error
        return False

    async def _serve(self, socket: AsyncAgentSocket) -> None:
        try:
            with self.monitor:
                if self._closed is not None:
                    return
                self._socket = socket
                for state in self._operations.values():
                    state.begin()
                for _ in self._lists:
                    self._send(encode({"type": "list"}))
            AsyncWorker(self._write, socket)
            while True:
                message, data = decode(await socket.next_message())
                with self.monitor:
                    self._on_message(message, data)
        except SilentConnectionError:
            pass  # the caller reconnects
        except ConnectionClosed as closed:
            if closed.rcvd is not None and closed.rcvd.code in FINAL_CLOSE_CODES:
                raise SessionEndedError(closed.rcvd.reason) from None
        finally:
            with self.monitor:
                self._socket, self._outbox = None, []
            await socket.close()

    async def _write(self, socket: Connection) -> None:
        """Only this worker sends, so an interrupt in the caller cannot cut a message in half."""
        with suppress(ConnectionClosed):
            while True:
                await self.monitor.until(lambda: self._outbox or self._socket is not socket)
                with self.monitor:
                    if self._socket is not socket:
                        return
                    outbox = self._outbox
                await socket.send(outbox[0])
                with self.monitor:
                    del outbox[0]

    def _on_message(self, message: ServerMessage, data: bytes) -> None:
        if message["type"] == "operations":
            if self._lists:
                self._lists.pop(0).finish(result=message)
        elif state := self._operations.get(message["id"]):
            state.on_message(message, data)
            if state.is_finished:
                del self._operations[state.id]

    def _fail_all(self, error: BaseException) -> None:
        for state in (*self._operations.values(), *self._lists):
            # `exec` stores the output of its command in the error, so each operation gets a copy.
            state.finish(error=SessionEndedError(*error.args) if type(error) is SessionEndedError else error)
        self._operations, self._lists = {}, []
        if isinstance(error, SessionEndedError) and self._closed is None:
            self._closed = error
            while self._on_disconnect:
                self._on_disconnect.pop()()


class AsyncOperation:
    """One operation of a session as its client sees it, across connections."""

    def __init__(self, connection: AsyncSessionConnection, state: OperationState) -> None:
        self.id = state.id
        self._connection = connection
        self._monitor = connection.monitor
        self._state = state

    async def answered(self) -> None:
        """Waits until the session has accepted or rejected the operation."""
        await self._monitor.until(lambda: self._state.is_accepted or self._state.is_over)

    async def started(self) -> bool:
        """Waits until the command runs. Returns false if it ended without having started."""
        await self._monitor.until(lambda: self._state.has_started or self._state.is_over)
        return self._state.has_started

    async def output(self) -> AsyncGenerator[OutputPiece, None]:
        """Yields the unread output until the operation ends. Reading slowly slows down the operation."""
        with self._monitor:
            self._state.add_reader(1)
        try:
            while piece := await self.read():
                yield piece
        finally:
            with self._monitor:
                self._state.add_reader(-1)

    async def read(self) -> OutputPiece | None:
        """Waits for the next chunk of output. Returns None when the operation has ended."""
        state = self._state
        while True:
            await self._monitor.until(lambda: state.unread or state.is_over)
            with self._monitor:
                piece = state.read()
                if piece is not None or state.is_over:
                    return piece

    async def result(self) -> Mapping[str, Any]:
        """Waits for the result. Raises `OperationFailedError`, or the error that ended the connection."""
        await self._monitor.until(lambda: self._state.is_over)
        if self._state.error is not None:
            raise self._state.error
        return self._state.result or {}

    async def write(self, data: str | bytes, *, end: bool = False) -> None:
        """Waits until the server has the data, or the operation has ended. `end` closes the input."""
        self.enqueue(data, end=end)
        await self._monitor.until(lambda: not self._state.input.chunks)

    def enqueue(self, data: str | bytes, *, end: bool = False) -> None:
        """Like `write`, but does not wait."""
        with self._monitor:
            if not self._state.is_over:
                self._state.input.add(data, end)

    async def feed(self, content: AsyncContent) -> None:
        """Sends a whole source and closes the input. An error of the source becomes the error of the operation."""
        try:
            if isinstance(content, (str, bytes)):
                return await self.write(content, end=True)
            async for chunk in async_chunks_of(content):
                await self.write(chunk)
                if self._state.is_over:
                    return
            await self.write(b"", end=True)
        except Exception as error:
            await self.abandon(error)

    async def send(self, message: Mapping[str, Any]) -> None:
        """Sends a message about this operation, such as `resize`. It is not repeated after a reconnect."""
        with self._monitor:
            self._state.send(message)
        await self._connection.flush()

    async def cancel(self) -> None:
        """Asks the server to stop the operation, which then fails with the reason `Cancelled`."""
        with self._monitor:
            if not self._state.is_over:
                self._state.cancel()
        await self._connection.flush()

    async def abandon(self, error: Exception | None = None) -> None:
        """Cancels an unfinished operation, and discards the rest of its output."""
        if not self._state.is_over:
            with self._monitor:
                self._state.abandon(error or OperationFailedError("Cancelled", "the operation was cancelled"))
            await self._connection.flush()
