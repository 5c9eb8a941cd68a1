"""Loads one handler and calls it for each item; see item-stream.ts for the other side.

Usage: items.py MARK PREFIX ROOT LIMIT MODULE.FUNCTION DIRECTORY. Each line of the file PREFIX.items has an index and a
JSON value. Unless ROOT is empty, each item runs in ROOT/INDEX.
"""

import os
import sys

# multiprocessing imports this file again in each process that it spawns, with the handler's sys.path.
sys.path.append(os.path.dirname(__file__))
import kruntimes_import  # must be first, because the handler's file can have the name of a standard module

# isort: split
import io
from collections.abc import AsyncIterable, Iterator
from types import SimpleNamespace

from kruntimes_exit import exit_when_flushed
from kruntimes_handler import FAILURES, EventLoop, Handler, describe, trace_of
from kruntimes_json import decode_json, encode_json


class Output:
    """A copy of a standard stream, which still reaches the agent if the handler redirects the original."""

    def __init__(self, descriptor, mark):
        self.descriptor = os.dup(descriptor)
        self.mark = mark.encode()

    def write(self, data):
        while data:
            try:
                data = data[os.write(self.descriptor, data) :]
            except BlockingIOError:  # a child process has made the shared pipe non-blocking
                os.set_blocking(self.descriptor, True)

    def note(self, data):
        self.write(b"%b%b\n" % (self.mark, data))


def flush_printed():
    """The handler may have replaced the unbuffered streams, for example to change their encoding."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except (AttributeError, OSError, ValueError):
            pass


def collect(values, limit):
    """Returns the yielded values as a JSON array. It stops after the limit, because a generator may never end."""
    data = bytearray()
    for value in values:
        data += b"," + encode_json(value)
        if len(data) > limit:
            break
    return b"[" + data[1:] + b"]"


def call(handler, index, item, root, limit, err):
    try:
        if root:
            os.environ["PWD"] = os.environ["KRUNTIME_ARTIFACTS_DIR"] = directory = f"{root}/{int(index)}"
            os.chdir(directory)
        value = handler.call(decode_json(item.decode()), SimpleNamespace(index=int(index)))
        is_stream = isinstance(value, (Iterator, AsyncIterable)) and not isinstance(value, io.IOBase)
        data = collect(handler.loop.iterate(value), limit) if is_stream else encode_json(value)
        return b"l" if len(data) > limit else b"v" + data
    except (*FAILURES, SystemExit) as error:
        err.write(f"{trace_of(error)}\n".encode(errors="backslashreplace"))
        # The agent cannot mask a Secret that is cut in two, so a long message is left out.
        message = encode_json(describe(error))
        return b"e" + (message if len(message) <= limit else b'"the error is too large to record"')
    finally:
        flush_printed()


def main(loop):
    mark, prefix, root, limit, name, directory = sys.argv[1:]
    sys.argv = [name]
    out, err = Output(1, mark), Output(2, mark)
    for variable in ("KRUNTIME_ARTIFACTS_DIR", "KRUNTIME_OUTPUTS"):
        os.environ.pop(variable, None)
    try:
        handler = Handler(name, directory, loop)
    except (*FAILURES, SystemExit) as error:
        sys.exit(f"the handler {name} cannot be loaded: {describe(error)}")
    flush_printed()
    out.note(b"ready")
    err.note(b"ready")
    handler.warn()
    stop = f"{prefix}.stop"
    max_bytes = int(limit)
    index = None
    with open(f"{prefix}.items", "rb") as lines:
        for line in lines:
            if os.access(stop, os.F_OK):
                break
            if index is not None:
                err.note(index)
            index, _, item = line.partition(b" ")
            out.note(b"%b %b" % (index, call(handler, index, item, root, max_bytes, err)))
    out.note(b"end")


if __name__ == "__main__":
    event_loop = EventLoop()
    with exit_when_flushed(event_loop):
        main(event_loop)
