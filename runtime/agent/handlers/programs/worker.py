"""Loads one handler and calls it for each message that comes; see worker-link.ts for the other side.

Usage: worker.py SOCKET MODULE.FUNCTION [DIRECTORY], with the name and secret of the worker in KRUNTIME_WORKER.
"""

import os
import sys

# multiprocessing imports this file again in each process that it spawns, with the handler's sys.path.
sys.path.append(os.path.dirname(__file__))
import kruntimes_import  # must be first, because the handler's file can have the name of a standard module

# isort: split
import inspect
import io
import json
import re
import resource
import socket
import struct
from collections.abc import AsyncIterable, Iterator

from kruntimes_exit import exit_when_flushed
from kruntimes_handler import FAILURES, EventLoop, Handler, describe, trace_of
from kruntimes_json import decode_json, encode_json
from kruntimes_web import find_handler, interface_of, load_adapter

lengths = struct.Struct(">II")
JSON = "application/json"
BYTES = "application/octet-stream"


class Connection:
    """Exchanges messages that consist of two lengths, a JSON header and a body."""

    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect("\0" + path[1:] if path.startswith("@") else path)  # "@" marks an abstract socket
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
    """A response with a custom HTTP status and headers."""

    __slots__ = ("body", "content_type", "headers", "status")

    def __init__(self, body=None, status=200, headers=None, content_type=None):
        self.body = body
        self.status = status
        self.headers = group_headers(headers or {})
        self.content_type = content_type or self.headers.get("content-type")


def group_headers(headers):
    """Takes a mapping or pairs. A name that is repeated, such as Set-Cookie, gets a list of values."""
    # The items() of httpx's headers joins repeated values.
    pairs = getattr(headers, "multi_items", None) or getattr(headers, "items", None) or (lambda: headers)
    grouped: dict = {}
    for name, value in pairs():
        name = header_text(name).lower()
        grouped[name] = as_list(grouped[name]) + as_list(value) if name in grouped else value
    return grouped


def as_list(value):
    return list(value) if isinstance(value, (list, tuple, set)) else [value]


def header_text(value):
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)


def head_of(response, content_type):
    head = {"contentType": content_type}
    if response.status is not None:
        head["status"] = response.status
    if response.headers:
        head["headers"] = {
            str(name): [header_text(one) for one in as_list(value) if one is not None]
            for name, value in response.headers.items()
        }
    return head


class TooLarge(Exception):
    pass


class Context:
    """Information about the current call, which is passed to the handler."""

    response = Response

    def __init__(self, head):
        request = head.get("request") or {}
        self.call_id = head.get("id", "")
        self.content_type = head.get("contentType")
        self.method = request.get("method", "POST")
        self.path = request.get("path", "/")
        self.query = request.get("query", "")
        self.headers = request.get("headers", {})
        self.multi_value_headers = request.get("multiValueHeaders", {})


def encode(value, given_type):
    """Returns the content type, the bytes, and whether they are raw instead of JSON. A string with a type is raw."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return given_type or BYTES, bytes(value), True
    if isinstance(value, str) and given_type:
        return re.sub(r'(?i)(;\s*charset=)(?!"?utf-8)[^;]*', r"\1utf-8", given_type), value.encode(), True
    return given_type or JSON, encode_json(value), False


def decode(content_type, body):
    """The agent has already converted text and JSON to UTF-8."""
    kind = (content_type or JSON).split(";")[0].strip().lower()
    if kind == JSON or kind.endswith("+json"):
        return decode_json(body.decode("utf-8-sig")) if body else None
    if kind.startswith("text/"):
        return body.decode()
    return body


class Worker:
    def __init__(self, connection, limit, loop):
        self.connection = connection
        self.limit = limit
        self.loop = loop

    def serve(self, name, directory):
        try:
            self.handler = Handler(name, directory, self.loop, find_handler)
        except (*FAILURES, SystemExit) as error:
            return self.fail(
                "HandlerFailed", f"the handler {name} cannot be loaded: {describe(error)}", trace_of(error)
            )
        interface = interface_of(self.handler.function)
        if interface:
            return self.loop.run(load_adapter(interface).Adapter(self, self.handler.function).serve())
        self.handler.warn()
        self.connection.send({"type": "ready"})
        while True:
            self.call(*self.connection.receive())

    def memory(self):
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024

    def fail(self, reason, message, trace="", **fields):
        """Reports a failure, with its whole text or none, because the agent cannot mask a Secret that is cut in two."""
        if trace:
            print(trace, file=sys.stderr, flush=True)
        summary, rest = (text.encode(errors="backslashreplace") for text in (message, trace))
        if len(summary) > self.limit:
            summary = b"the error is too large to send; see the log"
        head = {"type": "error", "reason": reason, "messageBytes": len(summary), "memory": self.memory(), **fields}
        self.connection.send(head, summary + rest if len(summary) + len(rest) <= self.limit else summary)

    def check(self, body):
        if len(body) > self.limit:
            raise TooLarge(f"the handler responded with {len(body)} bytes")
        return body

    def call(self, head, body):
        try:
            event = decode(head.get("contentType"), body)
        except (ValueError, RecursionError) as error:
            return self.fail("InvalidInput", f"the body does not match its content type: {error}")
        try:
            result = self.handler.call(event, Context(head))
            response = result if isinstance(result, Response) else Response(result, status=None)
            if isinstance(response.body, (Iterator, AsyncIterable)):
                return self.stream(response)
            content_type, data, _ = encode(response.body, response.content_type)
            reply = {"type": "answer", **head_of(response, content_type), "memory": self.memory()}
            self.connection.send(reply, self.check(data))
        except TooLarge as error:
            self.fail("AnswerTooLarge", str(error))
        except FAILURES as error:
            self.fail("HandlerFailed", describe(error), trace_of(error))

    def stream(self, response):
        """The first item decides whether the stream has JSON values, or one body in pieces of bytes and text."""
        source = response.body
        given_type = response.content_type or (
            "text/plain; charset=utf-8" if isinstance(source, io.TextIOBase) else None
        )
        raw = None
        try:
            for item in self.items_of(source):
                content_type, data, is_raw = encode(item, given_type if raw is None else BYTES if raw else None)
                head = {}
                if raw is None:
                    raw = is_raw
                    head = {**head_of(response, content_type if raw else JSON), "raw": raw}
                if is_raw != raw:
                    raise TypeError("a stream cannot mix JSON values with bytes or text")
                if not self.send_item(head, data if raw else self.check(data)):
                    break
        finally:
            if hasattr(source, "aclose"):
                self.loop.run(source.aclose())
            elif hasattr(source, "close"):
                closing = source.close()
                if inspect.isawaitable(closing):
                    self.loop.run(closing)
        given_type = given_type or (BYTES if isinstance(source, io.IOBase) else None)
        empty = {**head_of(response, given_type or JSON), "raw": given_type is not None} if raw is None else {}
        self.connection.send({"type": "end", **empty, "memory": self.memory()})

    def send_item(self, head, data):
        """Returns whether the caller wants more. Bytes and text that do not fit into one chunk are split."""
        for start in range(0, max(1, len(data)), self.limit):
            self.connection.send({"type": "chunk", **head}, data[start : start + self.limit])
            if self.connection.receive()[0]["type"] == "stop":
                return False
        return True

    def items_of(self, source):
        if isinstance(source, io.IOBase):
            read = getattr(source, "read1", source.read)
            return iter(lambda: read(65536) or None, None)
        return self.loop.iterate(source)


def main():
    path, name = sys.argv[1:3]
    directory = sys.argv[3] if len(sys.argv) > 3 else os.getcwd()
    worker = json.loads(os.environ.pop("KRUNTIME_WORKER"))
    connection = Connection(path)
    connection.send({"type": "hello", "worker": worker["name"], "secret": worker["secret"]})
    sys.argv = [name]
    loop = EventLoop()
    with exit_when_flushed(loop):
        Worker(connection, worker["maxAnswerBytes"], loop).serve(name, directory)


if __name__ == "__main__":
    main()
