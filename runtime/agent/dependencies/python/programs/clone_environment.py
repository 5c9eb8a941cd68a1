"""Creates the private virtual environment of a job from sealed installations. The argument is JSON.

Code and large files become links, and the other files are copied. All links lead through `kruntimes/N`, so only those
change when the job moves to another Pod. Every job runs this program, so it imports little.
"""

from __future__ import annotations

import fcntl
import json
import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

REQUEST = json.loads(sys.argv[1])
ENVIRONMENT = REQUEST["environment"]
PATHS = [ENVIRONMENT, REQUEST["project"]]
STATE = f"{ENVIRONMENT}/kruntimes/state.json"


def read_json(path: str) -> Any:
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def remove(path: str) -> None:
    if os.path.islink(path) or os.path.isfile(path):
        os.unlink(path)


def shebang() -> bytes:
    python = os.fsencode(f"{ENVIRONMENT}/bin/python")
    if len(python) < 125 and b" " not in python:
        return b"#!%b\n" % python
    return b"""#!/bin/sh\n'''exec' "%b" "$0" "$@"\n' '''\n""" % python


def copy(origin: str, destination: str, replacements: dict[bytes, bytes]) -> None:
    source = os.open(origin, os.O_RDONLY)
    try:
        info = os.fstat(source)
        with open(os.open(destination, os.O_WRONLY | os.O_CREAT | os.O_EXCL, info.st_mode | 0o200), "wb") as file:
            # A file with placeholders is read at once.
            while content := os.read(source, info.st_size + 1 if replacements else min(info.st_size + 1, 2**20)):
                for placeholder, value in replacements.items():
                    content = content.replace(placeholder, value)
                file.write(content)
    finally:
        os.close(source)


def place(files: dict[str, Any], origin: str, link_base: str, skipped: set[str]) -> None:
    """Creates the files in the current directory. A path that exists is left alone."""
    replacements = {
        b"@SHEBANG@": shebang(),
        b"@ENVIRONMENT@": os.fsencode(ENVIRONMENT),
        b"@PROJECT@": os.fsencode(REQUEST["project"]),
    }
    actions = {
        "folders": os.mkdir,
        "links": lambda path: os.symlink(f"{'../' * path.count('/')}{link_base}/{path}", path),
        "symlinks": lambda path: os.symlink(files["symlinks"][path], path),
        "copies": lambda path: copy(f"{origin}/{path}", path, {}),
        "templates": lambda path: copy(f"{origin}/{path}", path, replacements),
    }
    for kind, create in actions.items():
        for path in files[kind]:
            try:
                if path not in skipped:
                    create(path)  # type: ignore[operator]
            except FileExistsError:
                pass


def distributions_in(site: str) -> list[str]:
    return [name for name in os.listdir(site) if name.endswith(".dist-info")] if os.path.isdir(site) else []


def name_of(distribution: str) -> str:
    return distribution.split("-")[0].lower().replace(".", "_")


def files_of(top: str, site: str, distribution: str) -> set[str]:
    """Returns the files of a package, relative to the top of its environment."""
    import csv

    folder = f"{site}/{distribution}"
    paths = {os.path.relpath(f"{at}/{name}", top) for at, _, names in os.walk(f"{top}/{folder}") for name in names}
    if f"{folder}/RECORD" in paths:
        with open(f"{top}/{folder}/RECORD", encoding="utf-8", newline="") as file:
            recorded = [row[0].replace("@ENVIRONMENT@", ENVIRONMENT) for row in csv.reader(file) if row]
        paths.update(os.path.relpath(os.path.join(ENVIRONMENT, site, path), ENVIRONMENT) for path in recorded)
    return {path for path in paths if not path.startswith("../")}


def remove_earlier_clone(state: dict[str, Any], site: str) -> None:
    """Leaves only the packages that the job has installed. An earlier release has written no state."""
    cloned = {path for name in state.get("distributions", []) for path in files_of(".", state["site"], name)}
    others = [name for name in distributions_in(site) if name not in state.get("distributions", [])]
    kept = {path for name in others for path in files_of(".", site, name)}
    for path in {
        *cloned,
        *state.get("templates", []),
        *state.get("unfinished", []),
        "pyvenv.cfg",
        f"{site}/zz-kruntimes.pth",
    } - kept:
        remove(path)

    for folder, folders, names in os.walk(".", topdown=False):
        for path in (f"{folder}/{name}" for name in [*folders, *names]):
            is_interpreter = path.startswith("./bin/python")
            if os.path.islink(path) and (is_interpreter or os.readlink(path).lstrip("./").startswith("kruntimes/")):
                os.unlink(path)
        if folder != "." and not os.listdir(folder):
            os.rmdir(folder)


def write_state(state: dict[str, Any]) -> None:
    os.makedirs("kruntimes", exist_ok=True)
    with open(f"{STATE}.new", "w", encoding="utf-8") as file:
        json.dump(state, file)
    os.rename(f"{STATE}.new", STATE)


def clone(state: dict[str, Any]) -> None:
    layers = [(directory, read_json(f"{directory}/files.json")) for directory in REQUEST["installations"]]
    site = layers[0][1]["site"]
    remove_earlier_clone(state, site)

    own = {name_of(name) for name in distributions_in(site)}
    shared = [(f"{top}/venv", name) for top, _ in layers for name in distributions_in(f"{top}/venv/{site}")]
    # The job's packages win, and then the project's own packages.
    winners = {name_of(name): top for top, name in shared}
    replaced = [(top, name) for top, name in shared if name_of(name) in own or winners[name_of(name)] != top]
    skipped = [paths_to_skip(f"{top}/venv", files, replaced) for top, files in layers]

    # If this program is interrupted, the next one must know what to remove.
    new_state = {
        "site": site,
        "paths": PATHS,
        "distributions": [name for top, name in shared if (top, name) not in replaced],
        "templates": [
            path for (_, files), skip in zip(layers, skipped) for path in files["venv"]["templates"] if path not in skip
        ],
        "hasGenerated": state.get("hasGenerated", False),
    }
    write_state({**new_state, "unfinished": [path for _, files in layers for path in files["venv"]["copies"]]})

    for index, (directory, files) in enumerate(layers):
        place(files["venv"], f"{directory}/venv", f"kruntimes/{index}/venv", skipped[index])

    os.chdir(REQUEST["project"])
    for directory, files in layers:
        generated = files["generated"]
        for path in [] if new_state["hasGenerated"] else [*generated["copies"], *generated["templates"]]:
            remove(path)
        place(generated, f"{directory}/generated", "", set())

    os.chdir(ENVIRONMENT)
    write_state({**new_state, "hasGenerated": True, "ids": REQUEST["ids"]})


def parents_of(path: str) -> list[str]:
    parts = path.split("/")
    return ["/".join(parts[:end]) for end in range(1, len(parts))]


def paths_to_skip(top: str, files: dict[str, Any], replaced: list[tuple[str, str]]) -> set[str]:
    """Returns the files and folders of the replaced packages. An empty folder would be a namespace package."""
    skipped = {path for owner, name in replaced if owner == top for path in files_of(top, files["site"], name)}
    if not skipped:
        return skipped

    paths = [path for kind in ("links", "copies", "templates", "symlinks") for path in files["venv"][kind]]
    wanted = [path for path in paths if path not in skipped and not path.endswith("__pycache__")]
    folders = {folder for path in skipped for folder in parents_of(path)}
    folders -= {folder for path in wanted for folder in parents_of(path)}
    return {*skipped, *folders, *(f"{folder}/__pycache__" for folder in folders)}


def relocate(state: dict[str, Any]) -> None:
    """The Pods of a local cluster have their volumes at different paths."""
    top_level = [f"{folder}/{name}" for folder in ("bin", state["site"]) for name in os.listdir(folder)]
    for path in {*top_level, *state["templates"]}:
        if os.path.islink(path) or not os.path.isfile(path):
            continue

        with open(path, "rb") as file:
            content = original = file.read()
        for old, new in zip(state["paths"], PATHS):
            content = content.replace(os.fsencode(old), os.fsencode(new))
        if content != original and b"\0" not in content:
            with open(path, "wb") as file:
                file.write(content)

    write_state({**state, "paths": PATHS})


def main() -> None:
    os.chdir(ENVIRONMENT)
    # Several Runs can start in one workspace at the same time.
    fcntl.flock(os.open(".", os.O_RDONLY), fcntl.LOCK_EX)

    state = read_json(STATE) if os.path.exists(STATE) else {}
    if state.get("paths", PATHS) != PATHS:
        relocate(state)
    if state.get("ids") != REQUEST["ids"]:
        clone(state)

    for index, directory in enumerate(REQUEST["installations"]):
        remove(f"kruntimes/{index}")
        os.symlink(directory, f"kruntimes/{index}")


main()
