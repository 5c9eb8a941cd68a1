"""Names the input files of a Batch that a source would leave out, like sdk/typescript/source/private-files.ts."""

from __future__ import annotations

import logging
import os
import posixpath
from collections.abc import Iterable
from pathlib import Path

from .file_selection import find_left_out, is_link
from .folder_error import SourceFolderError

_MAX_NAMED = 10


def warn_about_private_files(directory: str | os.PathLike[str], paths: Iterable[str]) -> None:
    """`paths` are the files to copy, relative to the directory and with `/` as the separator."""
    log = logging.getLogger("kruntimes")
    root = Path(os.path.realpath(directory))
    try:
        left_out = find_left_out(root, _with_parents(paths).__contains__)
        found = [f"{path}/" if (root / path).is_dir() and not is_link(root / path) else path for path, _ in left_out]
    except (OSError, SourceFolderError) as error:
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
