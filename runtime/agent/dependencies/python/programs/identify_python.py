"""Chooses the interpreter for a project, and prints it together with the container's settings for pip, as JSON.

The argument is JSON. `specifiers` are alternatives for the Python version, and `pinned` comes from .python-version.
`uv` has the versions of uv that the project accepts.
"""

from __future__ import annotations

import sys

sys.path[:] = [entry for entry in sys.path if entry]

import ast
import json
import os
import re
import shutil
import site
import subprocess
import sysconfig
from importlib.util import find_spec
from pathlib import Path
from typing import Any

# Other interpreters run only this part, to describe themselves.
DESCRIBE = """
import glob, importlib.util, json, os, platform, sys, sysconfig
spec = importlib.util.find_spec("pip")
wheels = glob.glob(os.path.join(glob.escape(sysconfig.get_path("stdlib")), "ensurepip/_bundled/pip-*.whl"))
pip = os.path.dirname(spec.origin) if spec and spec.origin else wheels and wheels[0] + "/pip"
build = " ".join([sys.version, platform.machine()])
variant = dict(implementation=sys.implementation.name, free="t" in sys.abiflags)
version = "%d.%d.%d" % sys.version_info[:3]
print(json.dumps(dict(variant, path=sys.executable, version=version, build=build, pip=pip or None)))
"""
# Every image with pip can have these packages, so they do not show that projects rely on the image.
BASIC_PACKAGES = {"pip", "setuptools", "wheel", "packaging", "distribute", "uv"}
PATH_VARIABLE = re.compile(r"(PIP|UV)_\w*(FIND_LINKS|CONSTRAINT|REQUIREMENT|OVERRIDE|CONFIG_FILE)")
RELATIVE_PATH = re.compile(r"(^|\s)(?!/|\w+://)\S")
UV_INDEX_VARIABLES = ("UV_INDEX", "UV_DEFAULT_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL")


def describe(executable: str) -> dict[str, Any] | None:
    """Returns None for a program that does not work, such as the shim of an inactive version."""
    try:
        result = subprocess.run([executable, "-c", DESCRIBE], capture_output=True, text=True, timeout=60)
        found: dict[str, Any] = json.loads(result.stdout.splitlines()[-1])
    except (OSError, ValueError, IndexError, subprocess.TimeoutExpired):
        return None

    return found if numbers(found["version"]) >= [3, 8] else None


def numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def other_interpreters() -> list[dict[str, Any]]:
    """Looks on the PATH, and where version managers keep their other versions. The newest comes first."""
    paths = [path for folder in os.get_exec_path() for path in Path(folder).glob("python3.*")]
    prefix = Path(sys.base_prefix)
    if re.search(r"3\.\d", prefix.name):
        paths += prefix.parent.glob("*3.*/bin/python3")

    programs = {os.path.realpath(path) for path in paths if re.fullmatch(r"python3(\.\d+)?", path.name)}
    found = filter(None, map(describe, sorted(programs)))
    return sorted(found, key=lambda one: numbers(one["version"]), reverse=True)


def satisfies(version: str, specifiers: list[str]) -> bool:
    if not specifiers or find_spec("pip") is None:
        return True

    module = __import__("pip._vendor.packaging.specifiers", fromlist=["SpecifierSet"])
    try:
        return any(version in module.SpecifierSet(text) for text in specifiers)
    except module.InvalidSpecifier:
        return True  # the installer reports it


def has_own_packages() -> bool:
    entries = [path for folder in site.getsitepackages() for path in Path(folder).glob("*.*-info")]
    return any(re.split(r"[-.]", path.name)[0].lower() not in BASIC_PACKAGES for path in entries)


def is_pinned(interpreter: dict[str, Any], pinned: str) -> bool:
    match = re.fullmatch(r"([a-z]*)([\d.]+)(t?)", pinned)
    if match is None:
        return True

    implementation, version, free_threaded = match.groups()
    has_variant = implementation in ("", interpreter["implementation"]) and (interpreter["free"] or not free_threaded)
    return has_variant and f"{interpreter['version']}.".startswith(f"{version}.")


def choose(default: dict[str, Any], specifiers: list[str], pinned: str) -> dict[str, Any]:
    """Returns the default if no interpreter matches."""

    def matches(interpreter: dict[str, Any]) -> bool:
        return satisfies(interpreter["version"], specifiers) and is_pinned(interpreter, pinned)

    return default if matches(default) else next(filter(matches, other_interpreters()), default)


def pip_settings() -> dict[str, str]:
    lines = subprocess.run([sys.executable, "-m", "pip", "config", "list"], capture_output=True, text=True).stdout
    pairs = [line.split("=", 1) for line in lines.splitlines() if "=" in line]
    return {
        key.partition(".")[2]: ast.literal_eval(value)
        for section in ("global.", "install.", ":env:.")
        for key, value in pairs
        if key.startswith(section) and value != "''"
    }


def image_tools(required_uv: str) -> dict[str, str]:
    """Omits a uv that the project does not accept, so that pip installs another version."""
    tools = {name: str(shutil.which(name)) for name in ("uv", "poetry", "pdm", "pipenv") if shutil.which(name)}
    if required_uv and "uv" in tools:
        output = subprocess.run([tools["uv"], "--version"], capture_output=True, text=True).stdout
        version = re.search(r"\d+\.\d+\.\d+", output)
        if version and not satisfies(version[0], [required_uv]):
            del tools["uv"]
    return tools


def main() -> None:
    if sys.version_info < (3, 8):  # noqa: UP036
        sys.exit("This image has Python " + sys.version.split()[0] + ".")

    request = json.loads(sys.argv[1])
    default = describe(sys.executable)
    if default is None:
        sys.exit(sys.executable + " does not work.")

    # Only the executors of a local cluster have this variable.
    is_local = "KRUNTIMES_NODE" in os.environ
    best = choose(default, request["specifiers"], request["pinned"])
    is_kept = best is not default and not is_local and has_own_packages()
    chosen = default if is_kept else best

    result = {
        **{key: chosen[key] for key in ("path", "version", "build")},
        "pip": chosen["pip"] or default["pip"],
        "satisfies": satisfies(chosen["version"], request["specifiers"]),
        "isPinned": is_pinned(chosen, request["pinned"]),
        "passedOver": best["version"] if is_kept else None,
        "isLocal": is_local,
        "imagePackages": site.getsitepackages() if chosen is default and not is_local else [],
        "imageScripts": sysconfig.get_path("scripts") if chosen is default or is_local else None,
        "pipSettings": pip_settings(),
        "uvIndexes": [url for name in UV_INDEX_VARIABLES for url in os.environ.get(name, "").split()],
        "namesFiles": any(PATH_VARIABLE.fullmatch(key) and RELATIVE_PATH.search(os.environ[key]) for key in os.environ),
        "tools": image_tools(request["uv"]),
    }
    print(json.dumps(result))


main()
