"""Prepares an installation for clone_environment.py. It runs in the installation's directory. The argument is JSON.

`venv` is the virtual environment, and `project` has the files that the installer saw. Paths to these two directories
become placeholders. The files that a build has added to the project move to `generated`. `files.json` lists how to
clone each file, and `summary.json` describes the installation for the agent.
"""

from __future__ import annotations

import sys

sys.path[:] = [entry for entry in sys.path if entry]

import json
import os
import re
import shutil
import subprocess
import uuid
from importlib import metadata
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

ENVIRONMENT = Path("venv").absolute()
PROJECT = Path("project").absolute()
SITE = next(ENVIRONMENT.glob("lib/*/site-packages"))

MAX_TEMPLATE_BYTES = 256 * 1024
PLACEHOLDERS = [
    (spelling, placeholder)
    for directory, placeholder in ((ENVIRONMENT, b"@ENVIRONMENT@"), (PROJECT, b"@PROJECT@"))
    for spelling in sorted({bytes(directory), bytes(directory.resolve())}, key=len, reverse=True)
]
# Installers use the second form if the path is long or has spaces.
SHEBANG = re.compile(
    rb"""#!(?:@ENVIRONMENT@/bin/python[\d.]*\n|/bin/sh\n'''exec' ["']?@ENVIRONMENT@/bin/python.*\n' '''\n)"""
)


def remove_credentials() -> None:
    """The URL of a requirement can contain a token, which is only for the installer."""
    for path in ENVIRONMENT.glob("src/*/.git"):
        shutil.rmtree(path)

    for path in SITE.glob("*.dist-info/direct_url.json"):
        origin = json.loads(path.read_text("utf-8"))
        parts = urlsplit(origin["url"])
        if parts.query or ("@" in parts.netloc and not parts.netloc.startswith("git@")):
            origin["url"] = parts._replace(netloc=parts.netloc.rpartition("@")[2], query="").geturl()
            path.write_text(json.dumps(origin), "utf-8")


def keep_generated_files() -> None:
    """An editable project imports what its build has put next to its code, such as a compiled extension."""
    origins = [json.loads(path.read_text("utf-8")) for path in SITE.glob("*.dist-info/direct_url.json")]
    urls = [origin["url"] for origin in origins if origin.get("dir_info", {}).get("editable")]
    editable = {Path(unquote(urlsplit(url).path)).resolve() for url in urls}
    started = (ENVIRONMENT / "pyvenv.cfg").stat().st_mtime_ns

    for folder, folders, names in os.walk(PROJECT.resolve()):
        is_temporary = re.search(r"/(__pycache__|build/(lib|bdist|temp)(\.[^/]*)?)$", folder) or "CACHEDIR.TAG" in names
        if is_temporary:
            folders.clear()
        elif editable.intersection([Path(folder), *Path(folder).parents]):
            links = [name for name in folders if Path(folder, name).is_symlink()]
            for path in (Path(folder, name) for name in [*names, *links]):
                if path.lstat().st_ctime_ns >= started and not path.name.startswith((".kruntimes", ".pdm-")):
                    destination = Path("generated", path.relative_to(PROJECT.resolve()))
                    destination.parent.mkdir(parents=True, exist_ok=True)
                    path.rename(destination)


def compile_modules() -> None:
    """Otherwise, each job would compile what it imports. Test suites are half of pandas and NumPy."""
    paths = [str(path) for path in SITE.rglob("*.py") if "tests" not in path.relative_to(SITE).parts[1:]]
    count = min(4, os.cpu_count() or 1, (len(paths) + 19) // 20)
    command = [sys.executable, "-I", "-S", "-W", "ignore", "-m", "compileall", "-qq", "-i", "-"]

    # Some packages contain files that do not compile, so the exit code does not count.
    processes = []
    for index in range(count):
        listing = Path(os.environ["TMPDIR"], f"modules-{index}")
        listing.write_text("\n".join(paths[index::count]))
        with listing.open() as stdin:
            processes.append(subprocess.Popen(command, stdin=stdin))
    for process in processes:
        process.wait()


def add_placeholders(path: Path) -> bool:
    """Returns whether the file is text that refers to the environment or the project."""
    content = original = path.read_bytes()
    for spelling, placeholder in PLACEHOLDERS:
        content = content.replace(spelling, placeholder)
    if b"\0" in content or (content == original and b"@ENVIRONMENT@" not in content):
        return False

    header = SHEBANG.match(content)
    mode = path.stat().st_mode
    # The file can be a hard link into the installer's cache.
    path.unlink()
    path.write_bytes(b"@SHEBANG@" + content[header.end() :] if header else content)
    path.chmod(mode)
    return True


def list_files(top: Path) -> dict[str, Any]:
    # `links` stays empty. Agents of 0.6.0 require the key, and read this file during a rolling upgrade or a rollback.
    listing: dict[str, Any] = {"folders": [], "links": [], "copies": [], "templates": [], "symlinks": {}}

    for folder, folders, names in os.walk(top):
        for name in [*folders, *names]:
            path = Path(folder, name)
            relative = str(path.relative_to(top))
            if path.is_symlink():
                target = os.readlink(path)
                is_internal = target.startswith((f"{ENVIRONMENT}/", f"{PROJECT}/"))
                listing["symlinks"][relative] = os.path.relpath(target, folder) if is_internal else target
            elif path.is_dir():
                listing["folders"].append(relative)
            elif path.is_file():
                may_be_text = path.suffix != ".pyc" and (path.stat().st_size <= MAX_TEMPLATE_BYTES or name == "RECORD")
                is_template = may_be_text and add_placeholders(path)
                listing["templates" if is_template else "copies"].append(relative)
    return listing


def main() -> None:
    request = json.loads(sys.argv[1])
    for name in request["remove"]:
        shutil.rmtree(SITE / name)

    remove_credentials()
    keep_generated_files()
    compile_modules()

    files = {
        "site": str(SITE.relative_to(ENVIRONMENT)),
        "venv": list_files(ENVIRONMENT),
        "generated": list_files(Path("generated").absolute()),
    }
    Path("files.json").write_text(json.dumps(files))

    found = metadata.distributions(path=[str(SITE)])
    versions = sorted({f"{one.metadata['Name']}=={one.version}" for one in found}, key=str.lower)
    Path("summary.json").write_text(json.dumps({**request["summary"], "id": uuid.uuid4().hex, "versions": versions}))


main()
