"""Makes the calls of the scenarios to the Python SDK. See `../protocol.ts`. The only argument is `sync` or `async`.

The driver translates only the conventions of the two languages, so that any other difference fails a scenario.
"""

from __future__ import annotations

import asyncio
import base64
import dataclasses
import inspect
import json
import os
import re
import sys
import tempfile
import threading
import traceback
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import kruntimes

IS_SYNC = sys.argv[1] == "sync"
ERROR_NAMES = {"ValueError": "RangeError", "CancelledError": "AbortError"}
"""The built-in errors that have another name in JavaScript."""
END = object()

handles: list[Any] = []
iterators: dict[int, Any] = {}
tasks_by_signal: dict[int, list[asyncio.Task[Any]]] = {}
output_lock = threading.Lock()


def send(reply: Mapping[str, Any]) -> None:
    with output_lock:
        print(json.dumps(reply), flush=True)


def snake_case(name: str) -> str:
    return re.sub("[A-Z]", lambda capital: "_" + capital[0].lower(), name)


def camel_case(name: str) -> str:
    return re.sub("_(.)", lambda letter: letter[1].upper(), name)


def encode_members(members: Mapping[str, Any]) -> dict[str, Any]:
    """An attribute that is None corresponds to a property that is omitted."""
    return {camel_case(name): encode(one) for name, one in members.items() if one is not None and name[0] != "_"}


def encode(value: Any) -> Any:
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (bytes, bytearray)):
        return {"$bytes": base64.b64encode(value).decode()}
    if isinstance(value, (list, tuple)):
        return [encode(item) for item in value]
    if isinstance(value, Mapping):
        return {name: encode(item) for name, item in value.items()}
    if dataclasses.is_dataclass(value):
        return encode_members({field.name: getattr(value, field.name) for field in dataclasses.fields(value)})
    properties = {name: one for name, one in getattr(value, "__dict__", {}).items() if isinstance(one, (str, int))}
    for name, member in inspect.getmembers(type(value), lambda member: isinstance(member, property)):
        if member.fget.__annotations__.get("return") in ("str", "int"):
            properties[name] = getattr(value, name)
    # The synchronous client calls callbacks from other threads.
    with output_lock:
        handles.append(value)
        handle = len(handles) - 1
    return {"$handle": handle, "properties": encode_members(properties)}


def decode(value: Any) -> Any:
    if isinstance(value, list):
        return [decode(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "$bytes" in value:
        return base64.b64decode(value["$bytes"])
    if "$handle" in value:
        return handles[value["$handle"]]
    if "$callback" in value:
        return lambda *args: send({"callback": value["$callback"], "args": encode(args)})
    return {name: decode(item) for name, item in value.items()}


def bind(method: Callable[..., Any], args: list[Any]) -> tuple[list[Any], dict[str, Any]]:
    """Turns option objects into keyword arguments. An object stays positional if its parameter accepts a mapping."""
    parameters = [one for one in inspect.signature(method).parameters.values() if one.kind < one.KEYWORD_ONLY]
    positional: list[Any] = []
    keywords: dict[str, Any] = {}
    for index, arg in enumerate(args):
        annotation = str(parameters[index].annotation) if index < len(parameters) else ""
        if not isinstance(arg, dict) or re.search(r"\b(Any|object|Mapping|dict|\w+(Spec|Size))\b", annotation):
            positional.append(arg)
        else:
            # `from` is a reserved word in Python.
            keywords.update({"source" if name == "from" else snake_case(name): one for name, one in arg.items()})
    # Python has no abort signals. An asynchronous caller cancels its task instead.
    if isinstance(keywords.get("signal"), dict):
        assert not IS_SYNC, "the synchronous client cannot abort a call; skip the scenario unless canAbort is true"
        task = asyncio.current_task()
        assert task is not None
        tasks_by_signal.setdefault(keywords.pop("signal")["$signal"], []).append(task)
    return positional, keywords


async def call(function: Callable[..., Any], /, *args: Any, **keywords: Any) -> Any:
    if IS_SYNC:
        return await asyncio.to_thread(lambda: function(*args, **keywords))
    result = function(*args, **keywords)
    return await result if inspect.isawaitable(result) else result


async def connect(settings: dict[str, Any]) -> Any:
    function = kruntimes.connect if IS_SYNC else kruntimes.connect_async
    gateway = settings.pop("gateway", None)
    if gateway is None:
        return await call(function, **settings)
    with tempfile.NamedTemporaryFile("w") as ca:
        print(gateway["ca"], file=ca, flush=True)
        return await call(function, gateway=gateway["url"], token=gateway["token"], ca=ca.name, **settings)


async def perform(request: dict[str, Any]) -> Any:
    if request["type"] == "connect":
        return await connect(request["settings"])
    if request["type"] == "abort":
        for task in tasks_by_signal.pop(request["signal"], []):
            task.cancel()
        return None
    handle = request["handle"]
    target = handles[handle]
    if request["type"] == "member":
        member = await call(getattr, target, snake_case(request["name"]))
        # A property that holds a promise or a stream in TypeScript can be a method without arguments in Python.
        if "args" not in request and not inspect.ismethod(member):
            return member
        positional, keywords = bind(member, decode(request.get("args", [])))
        return await call(member, *positional, **keywords)
    if request["type"] == "next":
        if handle not in iterators:
            iterators[handle] = iter(target) if IS_SYNC else aiter(target)
        item = await call(next if IS_SYNC else anext, iterators[handle], END)
        return [] if item is END else [item]
    if request["type"] == "break":
        close = getattr(iterators.pop(handle, None), "close" if IS_SYNC else "aclose", None)
        return close and await call(close)
    await call(target.__enter__ if IS_SYNC else target.__aenter__)
    await call(target.__exit__ if IS_SYNC else target.__aexit__, None, None, None)
    return None


async def answer(request: dict[str, Any]) -> None:
    try:
        send({"id": request["id"], "value": encode(await perform(request))})
    except (Exception, asyncio.CancelledError) as error:
        name = ERROR_NAMES.get(type(error).__name__, type(error).__name__)
        details = {"name": name, "message": str(error), "stack": traceback.format_exc()}
        send({"id": request["id"], "error": {**encode_members(vars(error)), **details}})


async def main() -> None:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(512))
    running: set[asyncio.Task[None]] = set()
    while line := await asyncio.to_thread(sys.stdin.readline):
        task = asyncio.create_task(answer(json.loads(line)))
        running.add(task)
        task.add_done_callback(running.discard)
    # A normal exit would wait for threads that are still blocked in a call.
    os._exit(0)


asyncio.run(main())
