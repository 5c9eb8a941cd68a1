"""Loads one handler and calls it for each item; see item-stream.ts for the other side.

Usage: items.py MARK PREFIX LIMIT MODULE.FUNCTION DIRECTORY. Each line of the file PREFIX.items has an index and a JSON value.
"""

import inspect
import json
import os
import runpy
import sys
from types import SimpleNamespace

mark, prefix, limit, name, directory = sys.argv[1:]
sys.argv = [name]
# Handlers are loaded exactly as in a Function.
worker = SimpleNamespace(**runpy.run_path(os.path.join(os.path.dirname(__file__), "worker.py")))
out, err = os.dup(1), os.dup(2)
encode = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode
loop = worker.EventLoop()


def send(descriptor, text):
    data = f"{mark}{text}\n".encode()
    while data:
        data = data[os.write(descriptor, data) :]


def trace_of(error):
    return worker.trace_of(error.with_traceback(error.__traceback__.tb_next))


def call(handler, parameters, index, item):
    try:
        arguments = (json.loads(item), SimpleNamespace(index=int(index)) if parameters > 1 else None)
        value = handler(*arguments[:parameters])
        if inspect.isawaitable(value):
            value = loop.run(value)
        text = encode(value)
        if len(text.encode()) > int(limit):
            return "l"
        return "v" + text
    except (*worker.FAILURES, SystemExit) as error:
        os.write(err, f"{trace_of(error)}\n".encode(errors="backslashreplace"))
        # The agent cannot mask a Secret that is cut in two, so a long message is left out.
        message = json.dumps(worker.describe(error))
        return "e" + (message if len(message) <= int(limit) else json.dumps(type(error).__name__))


def main():
    for variable in ("KRUNTIME_ARTIFACTS_DIR", "KRUNTIME_OUTPUTS"):
        os.environ.pop(variable, None)
    try:
        handler = loop.during_import(lambda: worker.load(name, directory))
    except (*worker.FAILURES, SystemExit) as error:
        sys.exit(f"the handler {name} cannot be loaded: {worker.describe(error)}")
    parameters = worker.parameters_of(handler)
    send(out, "ready")
    send(err, "ready")
    stop = f"{prefix}.stop"
    with open(f"{prefix}.items", encoding="utf-8", newline="\n") as lines:
        for line in lines:
            if os.access(stop, os.F_OK):
                break
            index, _, item = line.partition(" ")
            send(out, f"{index} {call(handler, parameters, index, item)}")
            send(err, index)
    send(out, "end")


if __name__ == "__main__":
    main()
