"""Recognizes ASGI and WSGI applications, and loads the code that serves them."""

import importlib
import inspect
import os
import sys
from types import ModuleType


def interface_of(function: object) -> str:
    """Returns "asgi", "wsgi", or "" for a handler. A handler never gets three arguments or calls its context."""
    if not callable(function):
        return ""

    try:
        parameters = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):
        return ""

    positional = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    names = [one.name.strip("_") for one in parameters if one.kind in positional and one.default is one.empty]
    is_async = any(map(inspect.iscoroutinefunction, (function, type(function).__call__)))
    if len(names) == 3 and (is_async or names[2] == "send"):
        return "asgi"
    return "wsgi" if names[1:] == ["start_response"] else ""


def find_handler(module: ModuleType, name: str, default: None) -> object:
    """Works like getattr. A module without the default handler can have an application under one of the usual names."""
    if name != "handle" or hasattr(module, name):
        return getattr(module, name, default)
    return next(filter(interface_of, (getattr(module, one, None) for one in ("app", "application"))), default)


def load_adapter(interface: str) -> ModuleType:
    """Imports the adapter only when it is needed, so that other handlers start faster."""
    sys.path.insert(0, os.path.dirname(__file__))
    try:
        return importlib.import_module(f"kruntimes_web_{interface}")
    finally:
        del sys.path[0]
