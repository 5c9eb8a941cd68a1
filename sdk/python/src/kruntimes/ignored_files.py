"""Decides which files of a folder are ignored, like sdk/typescript/source/ignored-files.ts.

In any folder, the files that a .gitignore lists are ignored, even if Git tracks them. In a repository, so are the files that Git neither
tracks nor would add.
"""

from __future__ import annotations

import os
import posixpath
from pathlib import Path
from typing import NamedTuple

from .git_files import GitFiles, list_git_files
from .gitignore import IgnoreRule, matching_rule, parse_gitignore

_Gitignores = list[tuple[list[IgnoreRule], str]]
"""The rules of each file, innermost first, with the prefix that leads from its directory to the current directory."""


class _Scope(NamedTuple):
    """The rules that apply in one directory."""

    gitignores: _Gitignores
    git: GitFiles | None = None
    git_prefix: str = ""


class IgnoredFiles:
    """Paths are relative to the folder, with `/` as the separator."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._scopes = {"": _root_scope(root)}

    def reason(self, path: str, real_path: str, is_directory: bool) -> str | None:
        """Returns why an entry is ignored. The caller has checked its parent directories.

        `real_path` differs from `path` below a symbolic link. A rule for either path applies.
        """
        parent, name = posixpath.split(path)
        real = self._scope(posixpath.dirname(real_path))
        if any(_is_listed(scope.gitignores, name, is_directory) for scope in (real, self._scope(parent))):
            return "listed in .gitignore"
        if real.git is None or real.git.has(real.git_prefix + name):
            return None
        # Git does not list empty directories either.
        return None if is_directory and not _has_files(self._root / real_path) else "ignored by Git"

    def covers_target(self, real_path: str, is_directory: bool) -> bool:
        """Returns whether the target of a link, or one of the target's parent directories, is ignored."""
        if real_path in ("", "."):
            return False
        return self.covers_target(posixpath.dirname(real_path), True) or self.reason(real_path, real_path, is_directory) is not None

    def _scope(self, path: str) -> _Scope:
        if path not in self._scopes:
            self._scopes[path] = _child_scope(self._scope(posixpath.dirname(path)), self._root / path)
        return self._scopes[path]


def _is_listed(gitignores: _Gitignores, name: str, is_directory: bool) -> bool:
    """As in Git, the innermost file that has a matching rule decides."""
    for rules, prefix in gitignores:
        rule = matching_rule(rules, prefix + name, is_directory)
        if rule is not None:
            return not rule.is_negated
    return False


def _root_scope(root: Path) -> _Scope:
    """If the repository ignores the folder itself, such as `dist`, its rules do not apply, because the user chose it."""
    repository = next((directory for directory in [root, *root.parents] if _is_repository(directory)), None)
    if repository is None:
        return _Scope(_gitignores_in(root, []))
    git = list_git_files(repository, root)
    directory, gitignores = repository, _gitignores_in(repository, [])
    for name in root.relative_to(repository).parts:
        if _is_listed(gitignores, name, True):
            return _Scope(_gitignores_in(root, []), git)
        directory /= name
        gitignores = _gitignores_in(directory, gitignores)
    return _Scope(gitignores, git)


def _child_scope(parent: _Scope, directory: Path) -> _Scope:
    gitignores = _gitignores_in(directory, parent.gitignores)
    if _is_repository(directory):
        return _Scope(gitignores, list_git_files(directory, directory))
    path = parent.git_prefix + directory.name
    return _Scope(gitignores, parent.git, f"{path}/") if parent.git and parent.git.has_files_in(path) else _Scope(gitignores)


def _gitignores_in(directory: Path, outer: _Gitignores) -> _Gitignores:
    file = directory / ".gitignore"
    inherited = [(rules, f"{prefix}{directory.name}/") for rules, prefix in outer]
    return [(parse_gitignore(file.read_bytes()), ""), *inherited] if file.is_file() else inherited


def _is_repository(directory: Path) -> bool:
    return os.path.exists(directory / ".git")


def _has_files(directory: Path) -> bool:
    try:
        with os.scandir(directory) as entries:
            return any(not entry.is_dir(follow_symlinks=False) or _has_files(Path(entry.path)) for entry in entries)
    except OSError:
        # An ignored directory does not have to be readable.
        return True
