"""Serves a WSGI application (PEP 3333), with one thread for each concurrent request."""

from __future__ import annotations

import asyncio
import io
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import unquote, urlsplit

from kruntimes_web_server import Exchange, Server

# The agent limits the number of requests. Threads start only when they are needed.
MAX_THREADS = 1024


class Adapter(Server):
    def __init__(self, worker: Any, app: Any) -> None:
        super().__init__(worker, app)
        self.threads = ThreadPoolExecutor(MAX_THREADS, "request")

    async def handle(self, exchange: Exchange) -> None:
        loop = asyncio.get_running_loop()
        await loop.run_in_executor(self.threads, self.call, exchange, loop)

    def call(self, exchange: Exchange, loop: asyncio.AbstractEventLoop) -> None:
        def write(data: bytes, is_last: bool = False) -> None:
            if not isinstance(data, bytes):
                raise TypeError(f"a WSGI application must yield bytes, not {type(data).__name__}")
            # The application can replace its status until it has yielded some data.
            if data or is_last:
                asyncio.run_coroutine_threadsafe(exchange.write(data, is_last), loop).result()

        def start_response(
            status: str, headers: list[tuple[str, str]], exc_info: Any = None
        ) -> Callable[[bytes], None]:
            if exc_info and exchange.written:
                raise exc_info[1].with_traceback(exc_info[2])
            if not exc_info and exchange.head is not None:
                raise RuntimeError("the application called start_response twice")
            exchange.start(int(status.split()[0]), headers)
            return write

        result = self.app(environ_of(exchange.request, exchange.body), start_response)
        try:
            for data in result:
                write(data)
            write(b"", True)
        finally:
            if hasattr(result, "close"):
                result.close()


def environ_of(request: dict[str, Any], body: bytes) -> dict[str, Any]:
    headers: dict[str, str] = {}
    for name, value in request["headers"]:
        # X_User would be indistinguishable from an X-User that a proxy has set.
        if "_" not in name:
            key = ("" if name in ("content-type", "content-length") else "HTTP_") + name.upper().replace("-", "_")
            headers[key] = f"{headers[key]}, {value}" if key in headers else value
    host = urlsplit(f"//{headers['HTTP_HOST']}")
    return {
        **headers,
        "REQUEST_METHOD": request["method"],
        "SCRIPT_NAME": request["prefix"],
        "PATH_INFO": unquote(request["path"], "latin-1"),
        "QUERY_STRING": request["query"],
        "SERVER_NAME": host.hostname or "localhost",
        "SERVER_PORT": str(host.port or 443),
        "SERVER_PROTOCOL": "HTTP/1.1",
        "REMOTE_ADDR": request["client"],
        "wsgi.version": (1, 0),
        "wsgi.url_scheme": "https",
        "wsgi.input": io.BytesIO(body),
        "wsgi.errors": sys.stderr,
        "wsgi.multithread": True,
        "wsgi.multiprocess": True,
        "wsgi.run_once": False,
    }
