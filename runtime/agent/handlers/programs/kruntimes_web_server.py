"""Passes concurrent requests to an ASGI or WSGI application; see app-link.ts for the other side."""

from __future__ import annotations

import asyncio
import contextlib
import sys
import threading
from typing import Any

from kruntimes_handler import FAILURES, describe, trace_of

# The agent kills the worker 8 seconds after it disconnects, and the shutdown hooks need a part of that time.
BACKGROUND_SECONDS = 3
# When a stream fails, Starlette's middleware ends it normally and only then raises the exception.
LATE_ERROR_SECONDS = 0.05


class Disconnected(OSError):
    """The client is no longer reading the response."""


class Exchange:
    """One request and its response. Only the thread of the event loop may send."""

    def __init__(self, worker: Any, request: dict[str, Any], body: bytes) -> None:
        self.worker = worker
        self.request = request
        self.body = body
        self.head: dict[str, Any] | None = None
        self.length: int | None = None
        self.written = 0
        self.is_streaming = self.is_complete = self.has_responded = self.is_disconnected = self.is_done = False
        # Whether the client left while the application was writing.
        self.is_cut_off = False
        # Set when the application has nothing left to wait for.
        self.closed = asyncio.Event()
        self.may_send = asyncio.Event()
        self.may_send.set()

    def send(self, kind: str, data: bytes = b"", **head: Any) -> None:
        if not self.is_done:
            with contextlib.suppress(OSError):  # the reader notices that the agent has left
                self.worker.connection.send({"type": kind, **self.fields(), **head}, data)

    def fields(self) -> dict[str, int]:
        return {"channel": self.request["channel"], "memory": self.worker.memory()}

    def start(self, status: int, headers: list[tuple[str, str]]) -> None:
        grouped: dict[str, list[str]] = {}
        for name, value in headers:
            grouped.setdefault(name.lower(), []).append(value)
        self.length = int(grouped["content-length"][0]) if "content-length" in grouped else None
        self.head = {"status": int(status), "headers": grouped}

    async def write(self, data: bytes, is_last: bool) -> None:
        """Sends a part of the body. It waits until the client has taken the previous part."""
        if self.head is None:
            raise RuntimeError("the application sent a body before its status")
        self.written += len(data)
        has_length = self.written == self.length
        if self.is_disconnected:
            if not (is_last or has_length):
                self.is_cut_off = True
                raise Disconnected("the client has disconnected")
        elif self.is_complete:
            if data:
                raise RuntimeError("the application sent more data after the end of its response")
        elif self.request["method"] == "HEAD" or self.head["status"] in (204, 304):
            self.send_last("answer", **self.head)
            self.disconnect()
        elif self.length is not None and not has_length and (is_last or self.written > self.length):
            raise RuntimeError(f"the application sent {self.written} bytes, but its Content-Length is {self.length}")
        elif not self.is_streaming and (has_length or (is_last and data)) and len(data) <= self.worker.limit:
            self.send_last("answer", data, **self.head)
        else:
            if data or not self.is_streaming:
                await self.stream(data, self.head)
            if has_length:
                self.send_last("end")
            elif is_last:
                asyncio.get_running_loop().call_later(LATE_ERROR_SECONDS, self.send_last, "end")
        self.is_complete = self.is_complete or is_last or has_length
        if is_last:
            self.closed.set()

    async def stream(self, data: bytes, head: dict[str, Any]) -> None:
        for start in range(0, max(1, len(data)), self.worker.limit):
            while not self.may_send.is_set():
                await self.may_send.wait()
            if self.is_disconnected:
                return
            self.may_send.clear()
            self.send("chunk", data[start : start + self.worker.limit], **({} if self.is_streaming else head))
            self.is_streaming = True

    def send_last(self, kind: str, data: bytes = b"", **head: Any) -> None:
        """Sends the last message of the response, unless the response has already ended or failed."""
        if not self.has_responded and not self.is_disconnected:
            self.send(kind, data, **head)
        self.has_responded = True

    def fail(self, error: BaseException) -> None:
        if self.has_responded or self.is_disconnected:
            if not isinstance(error, Disconnected):
                print(trace_of(error), file=sys.stderr, flush=True)
            return
        self.has_responded = True
        with contextlib.suppress(OSError):
            self.worker.fail("HandlerFailed", describe(error), trace_of(error), **self.fields())

    def disconnect(self) -> None:
        self.is_disconnected = True
        self.is_cut_off = self.is_cut_off or not self.may_send.is_set()
        self.closed.set()
        self.may_send.set()

    def finish(self) -> None:
        """Frees the request's slot."""
        if self.is_complete:
            self.send_last("end")
        self.send("done")
        self.is_done = True
        self.disconnect()


class Server:
    """Subclasses implement `handle`, and optionally the hooks."""

    def __init__(self, worker: Any, app: Any) -> None:
        self.worker = worker
        self.app = app
        self.running: dict[int, tuple[Exchange, asyncio.Task[None]]] = {}

    async def handle(self, exchange: Exchange) -> None:
        raise NotImplementedError

    async def start_up(self) -> str | None:
        """Returns the trace of a failure."""

    async def shut_down(self) -> None:
        """Runs after the last request."""

    def interrupt(self, task: asyncio.Task[None]) -> None:
        """Stops a request that has timed out, if that is possible."""

    async def serve(self) -> None:
        trace = await self.start_up()
        if trace is not None:
            reason = trace.strip().rpartition("\n")[2] or "it gave no reason"
            self.worker.fail("HandlerFailed", f"the application failed to start: {reason}", trace.rstrip())
            return

        closed = asyncio.Event()
        threading.Thread(target=self.read, args=(asyncio.get_running_loop(), closed), daemon=True).start()
        self.worker.connection.send({"type": "ready", "isApp": True})
        await closed.wait()

        tasks = [task for _, task in self.running.values()]
        for exchange, _ in self.running.values():
            exchange.disconnect()
        if tasks and (await asyncio.wait(tasks, timeout=BACKGROUND_SECONDS))[1]:
            print("kruntimes: the worker is ending while a background task is running", file=sys.stderr, flush=True)
        await self.shut_down()

    def read(self, loop: asyncio.AbstractEventLoop, closed: asyncio.Event) -> None:
        with contextlib.suppress(SystemExit, OSError, ValueError):  # the agent has left
            while True:
                head, body = self.worker.connection.receive()
                loop.call_soon_threadsafe(self.dispatch, head, body)
        loop.call_soon_threadsafe(closed.set)

    def dispatch(self, head: dict[str, Any], body: bytes) -> None:
        kind = head["type"]
        channel = head["channel"]
        if kind == "call":
            exchange = Exchange(self.worker, head, body)
            task = asyncio.create_task(self.respond(exchange))
            self.running[channel] = exchange, task
            task.add_done_callback(lambda _: self.running.pop(channel)[0].finish())
        elif channel in self.running:
            exchange, task = self.running[channel]
            if kind == "more":
                exchange.may_send.set()
            elif kind == "cancel" and exchange.is_complete:
                exchange.finish()  # a background task continues, but no longer holds a slot
            else:
                exchange.disconnect()
                if kind == "cancel":
                    self.interrupt(task)

    async def respond(self, exchange: Exchange) -> None:
        try:
            await self.handle(exchange)
            if not exchange.is_complete and not exchange.has_responded and not exchange.is_disconnected:
                raise RuntimeError("the application returned before it had completed its response")
        except FAILURES as error:
            exchange.fail(error)
