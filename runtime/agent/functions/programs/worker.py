"""Loads one handler and calls it for each message that comes; see worker-link.ts for the other side.

Usage: worker.py SOCKET MODULE.FUNCTION, with the name and secret of the worker in KRUNTIME_WORKER.
"""

import asyncio
import importlib
import inspect
import json
import os
import resource
import socket
import struct
import sys
import traceback

lengths = struct.Struct(">II")


class Connection:
    """Messages: two lengths, a head in JSON, a body."""

    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(path)
        self.reader = self.socket.makefile("rb", 65536)

    def send(self, head, body=b""):
        text = json.dumps(head, separators=(",", ":")).encode()
        self.socket.sendall(b"".join((lengths.pack(len(text), len(body)), text, body)))

    def receive(self):
        start = self.reader.read(8)
        if len(start) < 8:
            sys.exit(0)  # the agent has left
        head, body = lengths.unpack(start)
        return json.loads(self.reader.read(head)), self.reader.read(body)


class Response:
    """An answer with its own HTTP status and headers."""

    __slots__ = ("body", "status", "headers", "content_type")

    def __init__(self, body=None, status=200, headers=None, content_type=None):
        self.body = body
        self.status = status
        self.headers = {str(name).lower(): value for name, value in (headers or {}).items()}
        self.content_type = content_type or self.headers.get("content-type")


class TooLarge(Exception):
    pass


class Context:
    """What a handler can learn about its call."""

    response = Response

    def __init__(self, head):
        request = head.get("request") or {}
        self.call_id = head.get("id", "")
        self.content_type = head.get("contentType")
        self.method = request.get("method", "POST")
        self.path = request.get("path", "/")
        self.query = request.get("query", "")
        self.headers = request.get("headers", {})


def encode(value):
    """Bytes go as they are, everything else as JSON."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return "application/octet-stream", bytes(value)
    return "application/json", json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode()


def decode(content_type, body):
    kind = (content_type or "application/json").split(";")[0].strip().lower()
    if kind == "application/json" or kind.endswith("+json"):
        return json.loads(body) if body else None
    if kind.startswith("text/"):
        return body.decode()
    return body


def load(name):
    module, _, function = name.rpartition(".")
    if not module:
        raise ImportError(f"the handler {name!r} has no module: write module.function")
    sys.path.insert(0, os.getcwd())
    handler = getattr(importlib.import_module(module.replace("/", ".")), function, None)
    if not callable(handler):
        raise ImportError(f"{module} has no function {function!r}")
    return handler


def parameters_of(handler):
    """How many of (event, context) the handler takes."""
    try:
        parameters = inspect.signature(handler).parameters.values()
    except (TypeError, ValueError):
        return 1
    if any(one.kind is one.VAR_POSITIONAL for one in parameters):
        return 2
    positional = [one for one in parameters if one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD)]
    return min(2, len(positional))


def describe(error):
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__


def trace_of(error):
    """The frames of the user's code."""
    frames = traceback.extract_tb(error.__traceback__)
    return "".join(traceback.format_list([one for one in frames if one.filename != __file__])).rstrip()[-8000:]


class Worker:
    def __init__(self, connection, handler, limit):
        self.connection = connection
        self.handler = handler
        self.limit = limit
        self.parameters = parameters_of(handler)
        self.loop = None

    def memory(self):
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024

    def run(self, awaitable):
        """One loop for all calls, so that clients and pools of the module live on."""
        if self.loop is None:
            self.loop = asyncio.new_event_loop()
            asyncio.set_event_loop(self.loop)
        return self.loop.run_until_complete(awaitable)

    def fail(self, reason, message, trace=""):
        head = {"type": "error", "reason": reason, "message": message[:4000], "memory": self.memory()}
        if trace:
            head["trace"] = trace
            print(f"{trace}\n{message}", file=sys.stderr, flush=True)
        self.connection.send(head)

    def check(self, body):
        if len(body) > self.limit:
            raise TooLarge(f"the handler answered with {len(body)} bytes")
        return body

    def call(self, head, body):
        try:
            event = decode(head.get("contentType"), body)
        except ValueError as error:
            return self.fail("InvalidInput", f"the body is not what its content type says: {error}")
        try:
            result = self.handler(*(event, Context(head))[: self.parameters])
            if inspect.isawaitable(result):
                result = self.run(result)
            if inspect.isgenerator(result) or inspect.isasyncgen(result):
                return self.stream(result)
            answer = {"type": "answer"}
            if isinstance(result, Response):
                answer["status"] = result.status
                answer["headers"] = {str(name): str(value) for name, value in result.headers.items()}
                if isinstance(result.body, str) and result.content_type:
                    content_type, data = result.content_type, result.body.encode()
                else:
                    content_type, data = encode(result.body)
                    content_type = result.content_type or content_type
            else:
                content_type, data = encode(result)
            self.check(data)
            answer["contentType"] = content_type
            answer["memory"] = self.memory()
        except TooLarge as error:
            return self.fail("AnswerTooLarge", str(error))
        except Exception as error:
            return self.fail("HandlerFailed", describe(error), trace_of(error))
        self.connection.send(answer, data)

    def stream(self, items):
        following = iter(items) if inspect.isgenerator(items) else self.each(items)
        try:
            for item in following:
                content_type, data = encode(item)
                self.check(data)
                self.connection.send({"type": "chunk", "contentType": content_type}, data)
                head, _ = self.connection.receive()
                if head["type"] == "stop":
                    items.close() if inspect.isgenerator(items) else self.run(items.aclose())
                    break
        except TooLarge as error:
            return self.fail("AnswerTooLarge", str(error))
        except Exception as error:
            return self.fail("HandlerFailed", describe(error), trace_of(error))
        self.connection.send({"type": "end", "memory": self.memory()})

    def each(self, items):
        while True:
            try:
                yield self.run(items.__anext__())
            except StopAsyncIteration:
                return


def main():
    path, name = sys.argv[1:3]
    worker = json.loads(os.environ.pop("KRUNTIME_WORKER"))
    connection = Connection(path)
    connection.send({"type": "hello", "worker": worker["name"], "secret": worker["secret"]})
    sys.argv = [name]
    try:
        handler = load(name)
    except (Exception, SystemExit) as error:
        message = f"the handler {name} cannot be loaded: {describe(error)}"[:4000]
        connection.send({"type": "error", "reason": "HandlerFailed", "message": message, "trace": trace_of(error)})
        return
    worker = Worker(connection, handler, worker["maxAnswerBytes"])
    connection.send({"type": "ready"})
    while True:
        worker.call(*connection.receive())


if __name__ == "__main__":
    main()
