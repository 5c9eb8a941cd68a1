"""Serves an ASGI 3 application, with the HTTP and lifespan protocols."""

from __future__ import annotations

import asyncio
import gc
import sys
from typing import Any
from urllib.parse import unquote

from kruntimes_handler import FAILURES, trace_of
from kruntimes_web_server import Exchange, Server


class Adapter(Server):
    def __init__(self, worker: Any, app: Any) -> None:
        super().__init__(worker, app)
        self.state: dict[str, Any] = {}
        self.is_collecting = False

    async def start_up(self) -> str | None:
        self.events: asyncio.Queue[dict[str, str]] = asyncio.Queue()
        self.events.put_nowait({"type": "lifespan.startup"})
        self.started: asyncio.Future[str | None] = asyncio.get_running_loop().create_future()
        self.stopped = asyncio.Event()
        self.lifespan = asyncio.create_task(self.run_lifespan())
        return await self.started

    async def shut_down(self) -> None:
        self.events.put_nowait({"type": "lifespan.shutdown"})
        await self.stopped.wait()

    async def run_lifespan(self) -> None:
        is_quiet = False

        def report(trace: str | None) -> None:
            if not self.started.done():
                self.started.set_result(trace)
            elif trace:
                print(trace, file=sys.stderr, flush=True)

        async def send(message: dict[str, Any]) -> None:
            nonlocal is_quiet
            kind = message["type"]
            # Frameworks raise the exception that they have just reported.
            is_quiet = kind.endswith(".failed") or not kind.startswith("lifespan.")
            if not kind.startswith("lifespan."):
                raise RuntimeError(f"{kind} is not a lifespan message")
            report(str(message.get("message", "")) if is_quiet else None)
            if kind.startswith("lifespan.shutdown."):
                self.stopped.set()

        scope = {"type": "lifespan", "asgi": {"version": "3.0", "spec_version": "2.0"}, "state": self.state}
        try:
            await self.app(scope, self.events.get, send)
        except (*FAILURES, SystemExit) as error:
            # An application that does not support the protocol raises an exception without reading the first event.
            if not is_quiet and self.events.qsize() == 0:
                report(trace_of(error))
        report(None)
        self.stopped.set()

    def interrupt(self, task: asyncio.Task[None]) -> None:
        task.cancel()

    async def handle(self, exchange: Exchange) -> None:
        request = exchange.request
        unread = [{"type": "http.request", "body": exchange.body, "more_body": False}]

        async def receive() -> dict[str, Any]:
            if unread:
                return unread.pop()
            await exchange.closed.wait()
            return {"type": "http.disconnect"}

        async def send(message: dict[str, Any]) -> None:
            if message["type"] == "http.response.body":
                return await exchange.write(bytes(message.get("body", b"")), not message.get("more_body", False))
            if message["type"] != "http.response.start" or exchange.head is not None:
                raise RuntimeError(f"the application sent the unexpected message {message['type']}")
            headers = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in message.get("headers", ())]
            exchange.start(message["status"], headers)
            # A client waits for the headers before it reports that the stream is open.
            if any(value.startswith("text/event-stream") for _, value in headers):
                await exchange.write(b"", False)

        path = request["prefix"] + request["path"]
        scope = {
            "type": "http",
            # With version 2.4, Starlette would notice a disconnect only when it has something to send.
            "asgi": {"version": "3.0", "spec_version": "2.3"},
            "http_version": "1.1",
            "method": request["method"],
            "scheme": "https",
            "root_path": request["prefix"],
            "path": unquote(path),
            "raw_path": path.encode("latin-1"),
            "query_string": request["query"].encode("latin-1"),
            "headers": [(name.encode("latin-1"), value.encode("latin-1")) for name, value in request["headers"]],
            "client": (request["client"], 0),
            "server": None,
            "state": dict(self.state),
        }
        try:
            await self.app(scope, receive, send)
        finally:
            if exchange.is_cut_off and not self.is_collecting:
                self.is_collecting = True
                asyncio.get_running_loop().call_later(1, self.collect)

    def collect(self) -> None:
        """Starlette leaves an abandoned generator open, so its `finally` would wait for a rare full collection."""
        self.is_collecting = False
        gc.collect()
