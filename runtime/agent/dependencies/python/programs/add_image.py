"""Gives an installation access to pip, and to the image's packages and commands.

It runs in the installation's directory, before seal_installation.py. The argument is JSON.
"""

from __future__ import annotations

import sys

sys.path[:] = [entry for entry in sys.path if entry]

import json
import re
import shlex
from pathlib import Path

ENVIRONMENT = Path("venv").absolute()
SITE = next(ENVIRONMENT.glob("lib/*/site-packages"))
TOOLS = re.compile(r"pip[\d.]*|poetry|pdm|pipenv")
# Installers use the second form if the path is long or has spaces.
SHEBANG = re.compile(rb"""#!(?:/bin/sh\n'''exec' ["']?)?(/.*?/(?:python|pypy)[\d.]*)["'\s]""")


def write_program(path: Path, text: str) -> None:
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, "utf-8")
        path.chmod(0o755)


def link_packages(pip: Path, names: list[str]) -> str:
    """Returns a directory that has pip, but not the other packages next to it."""
    if not pip.is_dir():
        return str(pip.parent)  # a wheel

    Path("bundled").mkdir()
    for name in names:
        if (pip.parent / name).exists():
            Path("bundled", name).symlink_to(pip.parent / name)
    return f"{ENVIRONMENT}/kruntimes/0/bundled"


def write_search_path(folders: list[str], image_folders: list[str]) -> None:
    """pip hides the plain lines from isolated builds. The import runs the .pth files of the image."""
    lines = [*folders, *image_folders]
    if image_folders:
        lines.append(f"import site; list(map(site.addsitedir, {image_folders!a}))")

    # Python reads these files in alphabetical order, and the project's packages must come first.
    (SITE / "zz-kruntimes.pth").write_text("\n".join(lines) + "\n", "utf-8")


def interpreter_of(script: Path) -> Path | None:
    try:
        with script.open("rb") as file:
            match = SHEBANG.match(file.read(1024))
    except OSError:
        return None
    return Path(match[1].decode(errors="replace")) if match else None


def wrap_commands(folder: Path, *, is_local: bool) -> None:
    """A command of the image names the image's interpreter, which does not see the project's packages."""
    for script in folder.glob("*"):
        interpreter = interpreter_of(script)
        if interpreter is None or TOOLS.fullmatch(script.name):
            continue

        command = shlex.quote(str(script))
        if is_local:
            message = f"{script.name}: command not found. It is not among the project's packages, "
            message += "and a local cluster hides those of this machine."
            body = f"echo {shlex.quote(message)} >&2\nexit 127"
        elif interpreter.parent == Path(sys.executable).parent:
            body = f'exec "${{KRUNTIME_PYTHON:-python3}}" {command} "$@"'
        else:
            continue
        write_program(Path("commands", script.name), f"#!/bin/sh\n{body}\n")


def main() -> None:
    request = json.loads(sys.argv[1])
    image_folders = request["imagePackages"]

    folders = []
    if request["pip"]:
        folders += [] if image_folders else [link_packages(Path(request["pip"]), request["bundled"])]
        for name in ("pip", "pip3", f"pip3.{sys.version_info[1]}"):
            text = f"#!{ENVIRONMENT}/bin/python\nimport runpy\nrunpy.run_module('pip', run_name='__main__')\n"
            write_program(ENVIRONMENT / "bin" / name, text)
    write_search_path(folders, image_folders)

    if request["imageScripts"]:
        wrap_commands(Path(request["imageScripts"]), is_local=request["isLocal"])


main()
