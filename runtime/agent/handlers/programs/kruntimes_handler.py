"""Loads a handler, calls it and describes its errors, for both Functions and Batches."""

import asyncio
import importlib
import inspect
import os
import sys
import threading
import traceback
from collections.abc import Iterator

from kruntimes_import import import_source

# CancelledError is not an Exception, but a handler that awaits a cancelled task has only failed one call.
FAILURES = (Exception, asyncio.CancelledError)
WORKER_FILES = tuple(os.path.join(os.path.dirname(__file__), name) for name in ("kruntimes_", "worker.py", "items.py"))


class EventLoop:
    """One event loop for the import and all calls, because a connection works only on the loop that opened it."""

    def __init__(self):
        self.loop = asyncio.new_event_loop()
        self.is_importing = False

    def run(self, awaitable):
        if self.loop.is_closed():
            self.loop = asyncio.new_event_loop()
        asyncio.set_event_loop(self.loop)
        return self.loop.run_until_complete(awaitable)

    def iterate(self, source):
        """Returns an iterator for an iterator or an asynchronous iterable."""
        return source if isinstance(source, Iterator) else self.each(source.__aiter__())

    def each(self, items):
        while True:
            try:
                yield self.run(items.__anext__())
            except StopAsyncIteration:
                return

    def finish_tasks(self, seconds):
        tasks = not self.loop.is_closed() and not self.loop.is_running() and asyncio.all_tasks(self.loop)
        if tasks:
            self.run(asyncio.wait(tasks, timeout=seconds))

    def adopt(self):
        """Switches to the loop that the module has set, if any."""
        try:
            self.loop = asyncio.get_event_loop()
        except RuntimeError:
            pass

    def during_import(self, work):
        """Calls `work`. Meanwhile asyncio.run() uses this loop, instead of a new one that it would close."""
        original = asyncio.run

        def run(main, **options):
            if options or not self.is_importing or threading.current_thread() is not threading.main_thread():
                return original(main, **options)
            self.adopt()
            return self.run(main)

        asyncio.set_event_loop(self.loop)
        asyncio.run = run
        self.is_importing = True
        try:
            return work()
        finally:
            self.is_importing = False
            if asyncio.run is run:
                asyncio.run = original
            self.adopt()


class Handler:
    def __init__(self, name, directory, loop, find=getattr):
        module, _, function = name.rpartition(".")
        if not module:
            raise ImportError(f"the handler {name!r} has no module; use the form module.function")
        self.function = loop.during_import(lambda: find(import_source(module, directory), function, None))
        if not callable(self.function):
            raise ImportError(f"{module} has no function {function!r}")
        self.loop = loop
        self.count, self.keyword, self.warning = plan_arguments(self.function, name)

    def warn(self):
        if self.warning:
            print(f"kruntimes: {self.warning}", file=sys.stderr, flush=True)

    def call(self, event, context):
        arguments = (event, context)[: self.count]
        result = self.function(*arguments, **{self.keyword: context}) if self.keyword else self.function(*arguments)
        return self.loop.run(result) if inspect.isawaitable(result) else result


def is_context(parameter):
    return parameter.name.strip("_").lower() in ("context", "ctx", "lambda_context", "lambdacontext")


def plan_arguments(function, name):
    """Returns how many of (event, context) are positional, a keyword for the context, and a warning for a guess."""
    try:
        parameters = list(inspect.signature(function).parameters.values())
    except (TypeError, ValueError):
        return 1, None, None
    positional = [one for one in parameters if one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD)]
    second = positional[1] if len(positional) > 1 else None
    if second and (second.default is second.empty or is_context(second)):
        return 2, None, None
    rest = next((one for one in parameters if one.kind is one.VAR_POSITIONAL), None)
    count = 1 if positional or rest else 0
    for one in parameters[count:]:
        has_no_value = one.default is None or one.default is one.empty
        if is_context(one) and has_no_value and one.kind in (one.POSITIONAL_OR_KEYWORD, one.KEYWORD_ONLY):
            return count, one.name, None
    if second and second.default is None:
        advice = 'name it "context", or put "*," before it to keep the default'
        return 2, None, f'the parameter "{second.name}" of {name} receives the context instead of its default; {advice}'
    if rest and not second:
        advice = "name the parameters, or use functools.wraps in the decorator"
        return 2, None, f'the parameter "*{rest.name}" of {name} receives the context as the second argument; {advice}'
    return count, None, None


def describe(error: BaseException) -> str:
    try:
        text = str(error)
    except Exception:
        text = ""
    return f"{type(error).__name__}: {text}" if text else type(error).__name__


def trace_of(error: BaseException) -> str:
    """The traceback from the first frame of the user's code, with chained exceptions and the members of groups."""
    ours = (*WORKER_FILES, os.path.dirname(asyncio.__file__) + os.sep, importlib.__file__, "<frozen importlib")
    frame = error.__traceback__
    while frame is not None and frame.tb_frame.f_code.co_filename.startswith(ours):
        frame = frame.tb_next
    return "".join(traceback.format_exception(type(error), error, frame)).rstrip()
