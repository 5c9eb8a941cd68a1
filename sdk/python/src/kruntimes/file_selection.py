"""Decides which files of a folder stay on this machine, like sdk/typescript/source/file-selection.ts.

In a repository, Git decides, and a tracked file is always uploaded. In any other folder, Git has no say and need not be installed, so the
.gitignore files decide.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from .git_files import GitFiles, is_ignored_folder, list_git_files
from .gitignore import IgnoreRule, matching_rule, parse_gitignore

_SECRET_NAME = re.compile(r"\.(envrc|(env|secrets)(\..*)?)")
_NEVER_INCLUDED = {".git": "Git data", ".kruntimes": "kruntimes data"}
_JUNCTION_TAG = 0xA0000003

_Gitignores = list[tuple[list[IgnoreRule], str]]
"""The rules of each file, innermost first, with the prefix that leads from its directory to the current directory."""


class LeftOut(NamedTuple):
    """A file or directory that is not part of the source."""

    path: str
    reason: str


class _Scope(NamedTuple):
    """The rules that apply in one directory."""

    git: GitFiles | None = None
    git_prefix: str = ""
    gitignores: _Gitignores | None = None
    """Set where Git does not decide about untracked files."""
    untracked_reason: str | None = None
    """Set if the directory is uploaded only because it has tracked files."""


class FileSelection:
    """Paths are relative to the folder, contain no links, and have `/` as the separator.

    Without `gitignore`, all files count as untracked. `untracked_reason` returns a further reason to leave out an untracked entry.
    """

    def __init__(self, root: Path, gitignore: bool = True, untracked_reason: Callable[[Path], str | None] = lambda _: None) -> None:
        self._root = root
        self._gitignore = gitignore
        self._further_reason = untracked_reason
        self._scopes: dict[str, _Scope] = {}

    def reason(self, path: str) -> str | None:
        """Returns why an entry is left out. The caller has checked its parent directories. Raises `SourceFolderError` if Git fails."""
        file = self._root / path
        if not is_link(file):
            return self._own_reason(path, file.is_dir())
        if reason := self._own_reason(path, False):
            return reason
        # A link must not bring in a file that would otherwise stay on this machine.
        target = Path(os.path.realpath(file))
        if not os.path.exists(target) or not target.is_relative_to(self._root):
            return None
        return "links to an ignored file" if self._covers(target.relative_to(self._root).as_posix(), target.is_dir()) else None

    def not_checked_out(self) -> list[LeftOut]:
        """Returns the tracked files and submodules that are not checked out, in the repositories that were visited."""
        tops = [(directory, scope.git) for directory, scope in self._scopes.items() if scope.git and not scope.git_prefix]
        paths = [posixpath.join(directory, path) for directory, git in tops for path in git.optional]
        return [LeftOut(path, "not checked out") for path in paths if _is_missing_or_empty(self._root / path)]

    def _covers(self, path: str, is_directory: bool) -> bool:
        if path in ("", "."):
            return False
        return self._covers(posixpath.dirname(path), True) or self._own_reason(path, is_directory) is not None

    def _own_reason(self, path: str, is_directory: bool) -> str | None:
        parent, name = posixpath.split(path)
        if name in _NEVER_INCLUDED:
            return _NEVER_INCLUDED[name]
        scope = self._scope(parent)
        return None if scope.git and scope.git.tracks(scope.git_prefix + name) else self._untracked_reason(scope, path, is_directory)

    def _untracked_reason(self, scope: _Scope, path: str, is_directory: bool) -> str | None:
        file = self._root / path
        if reason := scope.untracked_reason or self._further_reason(file):
            return reason
        if _SECRET_NAME.fullmatch(file.name):
            return "may contain secrets"
        if scope.gitignores is not None:
            return "listed in .gitignore" if _is_listed(scope.gitignores, file.name, is_directory) else None
        if scope.git is None or scope.git.has(scope.git_prefix + file.name):
            return None
        # Git does not list empty directories either.
        return None if is_directory and not _has_files(file) else "ignored by Git"

    def _scope(self, path: str) -> _Scope:
        if not self._gitignore:
            return _Scope()
        if path not in self._scopes:
            self._scopes[path] = self._child_scope(path) if path else _root_scope(self._root)
        return self._scopes[path]

    def _child_scope(self, path: str) -> _Scope:
        parent, directory = self._scope(posixpath.dirname(path)), self._root / path
        reason = self._untracked_reason(parent, path, True)
        git_path = parent.git_prefix + directory.name
        git = parent.git if parent.git and parent.git.has_files_in(git_path) else None
        if git is None and _is_repository(directory):
            return _Scope(list_git_files(directory, directory), "", None, reason)
        if git is not None and parent.gitignores is None:
            return _Scope(git, f"{git_path}/", None, reason)
        return _Scope(git, f"{git_path}/", _gitignores_in(directory, parent.gitignores or []), reason)


def find_left_out(root: Path, is_candidate: Callable[[str], bool] = lambda _: True) -> list[LeftOut]:
    """Lists what an upload of the folder leaves out, without following links. Raises `SourceFolderError` if Git fails."""
    selection = FileSelection(root)

    def walk(prefix: str) -> Iterator[LeftOut]:
        if not os.path.isdir(root / prefix) or not os.access(root / prefix, os.R_OK | os.X_OK):
            return  # the upload reports a directory that cannot be read
        for path in filter(is_candidate, (prefix + name for name in sorted(os.listdir(root / prefix)))):
            if reason := selection.reason(path):
                yield LeftOut(path, reason)
            elif not is_link(root / path):
                yield from walk(f"{path}/")

    return list(walk(""))


def is_link(file: Path) -> bool:
    """A junction on Windows is not a symbolic link, but it can also lead out of the folder."""
    return file.is_symlink() or getattr(file.lstat(), "st_reparse_tag", 0) == _JUNCTION_TAG


def _is_listed(gitignores: _Gitignores, name: str, is_directory: bool) -> bool:
    """As in Git, the innermost file that has a matching rule decides."""
    for rules, prefix in gitignores:
        rule = matching_rule(rules, prefix + name, is_directory)
        if rule is not None:
            return not rule.is_negated
    return False


def _root_scope(root: Path) -> _Scope:
    """If the repository ignores the folder itself, such as `dist`, its rules do not apply, because the user chose it."""
    repository = _repository_of(root)
    if repository is None:
        return _Scope(gitignores=_gitignores_in(root, []))
    git = list_git_files(repository, root)
    return _Scope(git, "", _gitignores_in(root, []) if is_ignored_folder(repository, root) else None)


def _gitignores_in(directory: Path, outer: _Gitignores) -> _Gitignores:
    file = directory / ".gitignore"
    inherited = [(rules, f"{prefix}{directory.name}/") for rules, prefix in outer]
    return [(parse_gitignore(file.read_bytes()), ""), *inherited] if file.is_file() else inherited


def _is_repository(directory: Path) -> bool:
    return os.path.exists(directory / ".git")


def _repository_of(directory: Path) -> Path | None:
    """The directory `.git` is not a part of its repository's files."""
    if _is_repository(directory):
        return directory
    return None if directory.parent == directory or directory.name == ".git" else _repository_of(directory.parent)


def _is_missing_or_empty(path: Path) -> bool:
    return not os.path.exists(path) or (path.is_dir() and not os.listdir(path))


def _has_files(directory: Path) -> bool:
    try:
        with os.scandir(directory) as entries:
            return any(not entry.is_dir(follow_symlinks=False) or _has_files(Path(entry.path)) for entry in entries)
    except OSError:
        # An ignored directory does not have to be readable.
        return True
