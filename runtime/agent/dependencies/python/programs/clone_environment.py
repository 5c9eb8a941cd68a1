"""Makes a job's private virtual environment a copy of sealed installations. The argument is JSON.

The environment can be empty, a spare one from another job, or the job's own after a move. Only the files that differ
are copied. Every job runs this program, so it imports little.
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
# For each cloned path, the ID of its installation.
ORIGINS = f"{ENVIRONMENT}/kruntimes/origins.json"
BYTECODE = "__pycache__"


def read_json(path: str) -> Any:
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def write_json(path: str, value: Any) -> None:
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        file.write(json.dumps(value))
    os.rename(f"{path}.new", path)


def remove(path: str) -> None:
    if os.path.islink(path) or os.path.isfile(path):
        os.unlink(path)


def shebang(environment: str) -> bytes:
    python = os.fsencode(f"{environment}/bin/python")
    if len(python) < 125 and b" " not in python:
        return b"#!%b\n" % python
    return b"""#!/bin/sh\n'''exec' "%b" "$0" "$@"\n' '''\n""" % python


def replace_all(content: bytes, replacements: dict[bytes, bytes]) -> bytes:
    for old, new in replacements.items():
        content = content.replace(old, new)
    return content


def copy_file(origin: str, destination: str) -> None:
    """Keeps the modification time, which the file's bytecode records."""
    source = os.open(origin, os.O_RDONLY)
    try:
        info = os.fstat(source)
        target = os.open(destination, os.O_WRONLY | os.O_CREAT | os.O_EXCL, info.st_mode | 0o200)
        try:
            copy_content(source, target, info.st_size)
            os.utime(target, ns=(info.st_atime_ns, info.st_mtime_ns))
        finally:
            os.close(target)
    finally:
        os.close(source)


def copy_content(source: int, target: int, size: int) -> None:
    try:
        # XFS and Btrfs share the blocks until one of the files changes.
        copied = os.copy_file_range(source, target, size)
    except (AttributeError, OSError):
        copied = 0

    while copied < size and (content := os.pread(source, 2**20, copied)):
        copied += os.write(target, content)


def fill_template(origin: str, destination: str) -> None:
    values = {
        b"@SHEBANG@": shebang(ENVIRONMENT),
        b"@ENVIRONMENT@": os.fsencode(ENVIRONMENT),
        b"@PROJECT@": os.fsencode(REQUEST["project"]),
    }
    flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
    with open(origin, "rb") as source, open(os.open(destination, flags, os.stat(origin).st_mode | 0o200), "wb") as file:
        file.write(replace_all(source.read(), values))


class Tree:
    """The files of one directory of an installation, as files.json lists them."""

    def __init__(self, top: str, listing: dict[str, Any]) -> None:
        self.top = top
        # A folder precedes its files.
        self.kinds = {path: kind for kind in ("folders", "symlinks", "copies", "templates") for path in listing[kind]}
        self.targets = dict(listing["symlinks"])

        # The stored installations of 0.5.0 and 0.6.0 list their code here. Release 0.5.0 lists bytecode by its folders.
        for path in listing["links"]:
            self.kinds[path] = "copies"
            if path.endswith(BYTECODE):
                self.kinds[path] = "folders"
                self.kinds.update((f"{path}/{name}", "copies") for name in os.listdir(f"{top}/{path}"))

    def create(self, path: str) -> None:
        """Creates a path in the current directory. A path that exists is left alone."""
        kind = self.kinds[path]
        try:
            if kind == "folders":
                os.mkdir(path)
            elif kind == "symlinks":
                os.symlink(self.targets[path], path)
            elif kind == "templates":
                fill_template(f"{self.top}/{path}", path)
            else:
                copy_file(f"{self.top}/{path}", path)
        except FileExistsError:
            pass


def environment_tree(index: int, listing: dict[str, Any]) -> Tree:
    tree = Tree(f"{REQUEST['installations'][index]}/venv", listing)
    for path in tree.kinds.keys() & (REQUEST["shared"][index] if REQUEST["mayLink"] else []):
        tree.kinds[path] = "symlinks"
        tree.targets[path] = f"{tree.top}/{path}"

    # If an import created one of these folders, its parent would count as changed.
    folders = {path.rpartition("/")[0] for path in tree.kinds if path.endswith(".py") and path.startswith("lib/")}
    tree.kinds.update((f"{folder}/{BYTECODE}", "folders") for folder in folders)
    return tree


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


def parents_of(path: str) -> list[str]:
    parts = path.split("/")
    return ["/".join(parts[:end]) for end in range(1, len(parts))]


def leave_out(tree: Tree, paths: set[str]) -> None:
    """Also leaves out the folders that have nothing else, because an empty folder would be a namespace package."""
    if not paths:
        return

    files = [path for path, kind in tree.kinds.items() if kind != "folders" and BYTECODE not in path]
    folders = {folder for path in paths for folder in parents_of(path) if BYTECODE not in folder}
    folders -= {folder for path in files if path not in paths for folder in parents_of(path)}
    tree.kinds = {
        path: kind
        for path, kind in tree.kinds.items()
        if path not in paths and path.partition(f"/{BYTECODE}")[0] not in folders
    }


def all_paths() -> list[str]:
    return [f"{folder}/{name}"[2:] for folder, folders, names in os.walk(".") for name in [*folders, *names]]


def is_linked(path: str) -> bool:
    return os.path.islink(path) and os.readlink(path).lstrip("./").startswith("kruntimes/")


def replace_with_copy(origin: str, path: str) -> None:
    remove("kruntimes/copy")
    copy_file(origin, "kruntimes/copy")
    os.rename("kruntimes/copy", path)


def copy_linked_files() -> None:
    """Deletes the links to folders of bytecode, which Python writes again."""
    for path in filter(is_linked, all_paths()):
        _, index, target = os.readlink(path).lstrip("./").split("/", 2)
        origin = f"{REQUEST['installations'][int(index)]}/{target}"
        if os.path.isfile(origin):
            replace_with_copy(origin, path)
        else:
            os.unlink(path)


def migrate(state: dict[str, Any]) -> None:
    """Gives every environment a list of origins, and replaces the links in a stored environment with copies.

    Release 0.4.0 recorded nothing. Release 0.5.0 recorded only the packages that it cloned, and linked their code to
    the installations. Release 0.6.0 replaced those links without listing the origins.
    """
    if state.get("hasCopies") and os.path.exists(ORIGINS):
        return

    paths = [path for name in state.get("distributions", []) for path in files_of(".", state["site"], name)]
    paths += [*state.get("templates", []), *state.get("unfinished", []), "pyvenv.cfg"]
    for path in all_paths():
        is_interpreter = path.startswith("bin/python") and os.path.islink(path)
        is_folder = os.path.isdir(path) and not os.path.islink(path)
        if is_interpreter or is_folder or is_linked(path) or path.endswith("/site-packages/zz-kruntimes.pth"):
            paths.append(path)
    # The next clone replaces every path that has no origin.
    write_json(ORIGINS, dict.fromkeys(paths))

    if state.get("ids") == REQUEST["ids"]:
        copy_linked_files()
        write_json(STATE, {**state, "paths": PATHS, "hasCopies": True})


def relink_shared_files() -> None:
    """An installation has another path on each Pod, and not every Pod can protect it from writes."""
    for directory, paths in zip(REQUEST["installations"], REQUEST["shared"]):
        for path in paths:
            target = f"{directory}/venv/{path}"
            if not os.path.islink(path) or not os.readlink(path).endswith(f"/venv/{path}"):
                continue

            if not REQUEST["mayLink"]:
                replace_with_copy(target, path)
            elif os.readlink(path) != target:
                os.unlink(path)
                os.symlink(target, path)


def copy_bundled_packages() -> None:
    """Copies the image's pip, which zz-kruntimes.pth expects in `kruntimes/0`. That link is part of the format."""
    import shutil

    for name in filter(str.isdigit, os.listdir("kruntimes")):
        remove(f"kruntimes/{name}")
    shutil.rmtree("kruntimes/image", ignore_errors=True)

    top = REQUEST["installations"][0]
    os.mkdir("kruntimes/image")
    for folder, _, names in os.walk(f"{top}/bundled", followlinks=True):
        copy = f"kruntimes/image{folder[len(top) :]}"
        os.makedirs(copy if copy.endswith(BYTECODE) else f"{copy}/{BYTECODE}", exist_ok=True)
        for name in names:
            if os.path.isfile(f"{folder}/{name}"):
                copy_file(f"{folder}/{name}", f"{copy}/{name}")

    os.symlink("image", "kruntimes/0")


def remove_paths(paths: list[str]) -> None:
    """Removes a folder only if it has nothing but bytecode afterwards."""
    for path in sorted(paths, reverse=True):
        remove(path)
        if os.path.isdir(path) and set(os.listdir(path)) <= {BYTECODE}:
            import shutil

            remove(f"{path}/{BYTECODE}")
            shutil.rmtree(path)


def hides_edits() -> bool:
    """The agent finds edits by their time, but a write through a memory map has no time on tmpfs, for example."""
    import mmap

    probe = os.open("kruntimes/probe", os.O_RDWR | os.O_CREAT)
    os.unlink("kruntimes/probe")
    os.ftruncate(probe, 1)
    with mmap.mmap(probe, 1) as content:
        os.utime(probe, (0, 0))
        content[0] += 1
    return os.fstat(probe).st_mtime == 0


def has_same_content(origin: str, copy: str) -> bool:
    try:
        with open(origin, "rb", buffering=0) as first, open(copy, "rb", buffering=0) as second:
            while (block := first.read(2**16)) == second.read(2**16):
                if not block:
                    return True
    except FileNotFoundError:
        pass
    return False


def restore_bundled_packages() -> None:
    top = REQUEST["installations"][0]
    for folder, _, names in os.walk("kruntimes/image"):
        for path in (f"{folder}/{name}" for name in names):
            origin = top + path[len("kruntimes/image") :]
            if not has_same_content(origin, path):
                copy_bundled_packages()
                return


def may_be_edited(tree: Tree, path: str) -> bool:
    kind = tree.kinds[path]
    return kind == "templates" or (kind == "copies" and not has_same_content(f"{tree.top}/{path}", path))


def clone(state: dict[str, Any], *, compares: bool) -> None:
    """With `compares`, a file of an earlier clone is kept only if it still has the original content."""
    listings = [read_json(f"{directory}/files.json") for directory in REQUEST["installations"]]
    site = listings[0]["site"]
    trees = [environment_tree(index, listing["venv"]) for index, listing in enumerate(listings)]

    # The job's packages win, and then those of the later installation.
    own = [] if compares else [name for name in distributions_in(site) if name not in state.get("distributions", [])]
    shared = [(tree, name) for tree in trees for name in distributions_in(f"{tree.top}/{site}")]
    winners: dict[str, Tree | None] = {name_of(name): tree for tree, name in shared}
    winners.update(dict.fromkeys(map(name_of, own)))
    for tree in trees:
        replaced = [name for owner, name in shared if owner is tree and winners[name_of(name)] is not tree]
        leave_out(tree, {path for name in replaced for path in files_of(tree.top, site, name)})

    ids = {tree: f"{index} {REQUEST['ids'][index]}" for index, tree in enumerate(trees)}
    owners: dict[str, Tree] = {}
    for tree in trees:
        owners.update([(path, tree) for path in tree.kinds if path not in owners])
    origins = {path: ids[tree] for path, tree in owners.items()}

    earlier = read_json(ORIGINS)
    # Without IDs, the earlier clone was interrupted, and its files can be truncated.
    current = {path for path, origin in earlier.items() if "ids" in state and origin and origins.get(path) == origin}
    kept = {path for name in own for path in files_of(".", site, name)}
    edited = {path for path, tree in owners.items() if compares and may_be_edited(tree, path)}
    current -= edited
    remove_paths([path for path in {*earlier, *edited} if path not in current and path not in kept])

    new_state = {
        "site": site,
        "paths": PATHS,
        "distributions": [name for tree, name in shared if winners[name_of(name)] is tree],
        "templates": [path for path, tree in owners.items() if tree.kinds[path] == "templates"],
        "hasCopies": True,
    }
    write_json(STATE, new_state)
    write_json(ORIGINS, origins)
    for path, tree in owners.items():
        if path not in current or tree.kinds[path] == "folders":
            tree.create(path)
    write_json(STATE, {**new_state, "ids": REQUEST["ids"]})


def relocate(state: dict[str, Any]) -> None:
    """Each job has another path, and so does each Pod of a local cluster."""
    replacements = {shebang(state["paths"][0]): b"@SHEBANG@"}
    replacements.update(zip(map(os.fsencode, state["paths"]), map(os.fsencode, PATHS)))

    top_level = [f"{folder}/{name}" for folder in ("bin", state["site"]) for name in os.listdir(folder)]
    for path in {*top_level, *state["templates"]}:
        if os.path.islink(path) or not os.path.isfile(path):
            continue

        with open(path, "rb") as file:
            start = file.read(1024)
            original = b"" if b"\0" in start else start + file.read()
        content = replace_all(original, replacements)
        if content != original and b"\0" not in content:
            with open(path, "wb") as file:
                file.write(content.replace(b"@SHEBANG@", shebang(ENVIRONMENT)))

    write_json(STATE, {**state, "paths": PATHS})


def adopt_replacement() -> None:
    """A step has created the environment again, as `uv sync --python` does. The installations may not fit it."""
    import glob

    site = next(glob.iglob("lib/*/site-packages"), "bin")
    os.mkdir("kruntimes")
    write_json(STATE, {"isReplacement": True, "site": site, "paths": REQUEST["earlierPaths"], "templates": []})


def add_generated_files() -> None:
    os.chdir(REQUEST["project"])
    for directory in REQUEST["installations"]:
        if not os.path.isdir(f"{directory}/generated"):
            continue

        tree = Tree(f"{directory}/generated", read_json(f"{directory}/files.json")["generated"])
        for path, kind in tree.kinds.items():
            if REQUEST["generated"] == "replace" and kind in ("copies", "templates"):
                remove(path)
            tree.create(path)


def main() -> None:
    os.chdir(ENVIRONMENT)
    # An earlier agent can have left this program running.
    fcntl.flock(os.open(".", os.O_RDONLY), fcntl.LOCK_EX)

    if REQUEST["earlierPaths"] and os.path.exists("pyvenv.cfg") and not os.path.exists("kruntimes"):
        adopt_replacement()

    os.makedirs("kruntimes", exist_ok=True)
    state = read_json(STATE) if os.path.exists(STATE) else {}
    if state.get("paths", PATHS) != PATHS:
        relocate(state)
    if state.get("isReplacement"):
        return

    relink_shared_files()

    compares = REQUEST["isSpare"] and hides_edits()
    has_bundled = os.path.islink("kruntimes/0") and os.readlink("kruntimes/0") == "image"
    if not has_bundled or state.get("ids", [])[:1] != REQUEST["ids"][:1]:
        copy_bundled_packages()
    elif compares:
        restore_bundled_packages()

    migrate(state)
    if compares or state.get("ids") != REQUEST["ids"]:
        clone(state, compares=compares)

    if REQUEST["generated"] != "keep":
        add_generated_files()


main()
