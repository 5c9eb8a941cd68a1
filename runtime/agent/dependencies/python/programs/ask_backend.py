"""Prints what a build backend needs in addition to the requirements in pyproject.toml (PEP 517 and PEP 660).

It runs in the project's directory. The argument is JSON.
"""

from __future__ import annotations

import sys

sys.path[:] = [entry for entry in sys.path if entry]

import json
import os
from importlib import import_module
from typing import Any


def main() -> None:
    request = json.loads(sys.argv[1])
    sys.argv[1:] = []
    sys.path[:0] = map(os.path.abspath, request["backendPath"])

    # Backends and their subprocesses also print messages.
    result = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)

    module, _, attributes = request["backend"].partition(":")
    backend: Any = import_module(module)
    for name in attributes.split(".") if attributes else []:
        backend = getattr(backend, name)

    kind = "editable" if request["isEditable"] else "wheel"
    hook = getattr(backend, f"get_requires_for_build_{kind}", None)
    with result:
        json.dump(list(hook(None)) if hook else [], result)


main()
