"""Turns a file, a folder or a Git repository into the spec of a function."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .errors import FunctionCodeError
from .settings import Variables, env_of
from .source import PackedFolder, pack_folder, warn_about_left_out

RUNTIMES = {".py": "python", ".sh": "bash", ".bash": "bash"} | dict.fromkeys([".mjs", ".js", ".cjs", ".ts", ".mts"], "node")
DEFAULT_MODULES = ("main", "index", "handler", "app")
REPOSITORY = re.compile(r"[a-z][a-z0-9+]*://|[\w.-]+@[\w.-]+:", re.IGNORECASE)
"""Matches `https://HOST/PATH`, `ssh://HOST/PATH` and `USER@HOST:PATH`."""


@dataclass(frozen=True)
class Code:
    runtime: str
    handler: str
    source: dict[str, Any] | PackedFolder


def read_code(
    source: str | os.PathLike[str], handler: str, runtime: str | None, ref: str | None, git_secret: str | None
) -> Code:
    module, _, function = handler.rpartition(max(".:", key=handler.rfind))
    if isinstance(source, str) and REPOSITORY.match(source):
        if runtime is None:
            raise FunctionCodeError('cannot determine the language of a Git repository; pass runtime=, such as "python"')
        fields = {"repoURL": source, "commitSHA": ref, "credentialsSecretName": git_secret}
        return Code(runtime, f"{module or 'main'}.{function}", {key: value for key, value in fields.items() if value})
    if ref is not None or git_secret is not None:
        raise FunctionCodeError(f"{source} is not the URL of a Git repository, so ref= and git_secret= do not apply")
    path = Path(source)
    if path.is_dir():
        folder = pack_folder(os.fspath(path))
        warn_about_left_out(os.fspath(path), folder.left_out)
        modules = [module] if module else [*DEFAULT_MODULES, *_django_module(folder.files)]
        found, detected = _handler_file(path, folder.files, modules)
        return Code(runtime or detected, f"{found}.{function}", folder)
    text = path.read_text(encoding="utf-8-sig")
    if path.suffix not in RUNTIMES:
        raise FunctionCodeError(f"cannot determine the language of {path}; use one of the extensions {', '.join(RUNTIMES)}")
    inline = {"inline": text, "inlinePath": path.name}
    return Code(runtime or RUNTIMES[path.suffix], f"{module or path.stem}.{function}", inline)


def settings_of(
    code: Code, env: Variables | None, parallelism: int | None, call_timeout: str | None, isolation: str | None
) -> dict[str, Any]:
    """Returns the spec of a replica, without its source."""
    function: dict[str, Any] = {"handler": code.handler}
    if isinstance(code.source, PackedFolder) or "repoURL" in code.source:
        function["installDependencies"] = True
    if parallelism is not None:
        function["parallelism"] = parallelism
    if call_timeout is not None:
        function["callTimeout"] = call_timeout
    spec: dict[str, Any] = {"runtime": code.runtime, "mode": {"function": function}}
    if isolation is not None:
        spec["isolation"] = isolation
    if env:
        spec["env"] = env_of(env)
    return spec


def _django_module(files: Sequence[str]) -> list[str]:
    """Returns the WSGI module of a Django project, if there is exactly one."""
    found = [f"{Path(file).parent}.wsgi" for file in files if re.fullmatch(r"\w+/wsgi\.py", file)]
    return found if "manage.py" in files and len(found) == 1 else []


def _handler_file(path: Path, files: Sequence[str], modules: Sequence[str]) -> tuple[str, str]:
    for module in modules:
        nested = module.replace(".", "/")
        for extension, runtime in RUNTIMES.items():
            if any(stem + extension in files for stem in (module, nested, f"{nested}/__init__")):
                return module, runtime
    raise FunctionCodeError(
        f"{path} has no Python, JavaScript, TypeScript or shell file named {' or '.join(modules)}; "
        'pass the handler as FILE.FUNCTION, for example handler="api.handle"'
    )
