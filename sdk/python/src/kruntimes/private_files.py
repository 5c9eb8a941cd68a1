"""Names the files of an explicit copy that a source would leave out, like sdk/typescript/source/private-files.ts."""

from __future__ import annotations

import logging
import os
import posixpath
import re
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path

from .ignored_files import IgnoredFiles
from .source import SECRET_NAME

_MAX_NAMED = 10


def warn_about_private_files(directory: str | os.PathLike[str], paths: Iterable[str] | None = None) -> None:
    """`paths` are the files to copy, relative to the directory and with `/` as the separator. By default, all files are copied."""
    log = logging.getLogger("kruntimes")
    root = Path(os.path.realpath(directory))
    if not root.is_dir():
        return  # the copy reports that
    try:
        found = list(_walk(root, "", IgnoredFiles(root), None if paths is None else _with_parents(paths)))
    except (OSError, subprocess.CalledProcessError) as error:
        log.warning("could not check whether %s has files that Git ignores: %s", directory, error)
        return
    groups: dict[str, list[str]] = {}
    for path in found:
        groups.setdefault(posixpath.splitext(path)[1] or path, []).append(path)
    # One key file must not hide among a thousand files of data, so rare extensions come first.
    named = [path if path.isprintable() else repr(path) for group in sorted(groups.values(), key=len) for path in group]
    if named:
        rest = f", and {len(named) - _MAX_NAMED} more" if len(named) > _MAX_NAMED else ""
        log.warning("also uploading files that Git ignores, or that may contain secrets: %s%s", ", ".join(named[:_MAX_NAMED]), rest)


def _with_parents(paths: Iterable[str]) -> set[str]:
    selected = set[str]()
    for path in paths:
        while path and path not in selected:
            selected.add(path)
            path = posixpath.dirname(path)
    return selected


def _walk(root: Path, prefix: str, ignored: IgnoredFiles, selected: set[str] | None) -> Iterator[str]:
    if not os.access(root / prefix, os.R_OK):
        return  # the copy reports that
    for entry in sorted(os.scandir(root / prefix), key=lambda entry: entry.name):
        path, is_directory = prefix + entry.name, entry.is_dir(follow_symlinks=False)
        if selected is not None and path not in selected:
            continue
        is_private = re.fullmatch(SECRET_NAME, entry.name) or ignored.reason(path, path, is_directory)
        if is_private or (entry.is_symlink() and _leads_to_private_file(root, path, ignored)):
            yield f"{path}/" if is_directory else path
        elif is_directory:
            yield from _walk(root, f"{path}/", ignored, selected)


def _leads_to_private_file(root: Path, link: str, ignored: IgnoredFiles) -> bool:
    target = Path(os.path.realpath(root / link))
    if not os.path.exists(target) or not target.is_relative_to(root):
        return False
    return bool(re.fullmatch(SECRET_NAME, target.name)) or ignored.covers_target(target.relative_to(root).as_posix(), target.is_dir())
