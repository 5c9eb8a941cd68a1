"""Asks Git which files of a directory belong to its repository."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
import unicodedata
from pathlib import Path

# In a Git hook, these variables would select another repository, or change the meaning of a path.
_HOOK_VARIABLES = re.compile(r"GIT_(DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|OBJECT_DIRECTORY|\w+_PATHSPECS)")


class GitFiles:
    """The files that Git tracks or would add. Paths are relative to the listed directory, with `/` as the separator."""

    def __init__(self, paths: list[str], ignores_case: bool) -> None:
        self._ignores_case = ignores_case
        self._entries = {self._key(path.removesuffix("/")) for path in paths}
        self._directories = {entry[: slash.start()] for entry in self._entries for slash in re.finditer("/", entry)}

    def has(self, path: str) -> bool:
        return self._key(path) in self._entries or self.has_files_in(path)

    def has_files_in(self, directory: str) -> bool:
        """The result is false for a submodule or a nested repository, because Git lists only its name."""
        return self._key(directory) in self._directories

    def _key(self, path: str) -> str:
        """On macOS and Windows, Git can spell a name differently than the file system."""
        return unicodedata.normalize("NFC", path.lower() if self._ignores_case else path)


def list_git_files(repository: Path, directory: Path) -> GitFiles | None:
    """Returns None if Git is not installed, or if it ignores the directory itself. Raises `subprocess.CalledProcessError`."""
    try:
        return _list(repository, directory)
    except FileNotFoundError:
        return None
    except subprocess.CalledProcessError:
        pass
    # Git does not open a repository that is damaged or belongs to another user, which is common in containers. An empty
    # repository applies the same ignore files, without reading the untrusted configuration.
    with tempfile.TemporaryDirectory(prefix="kruntimes-ignore-") as scratch:
        _git(Path(scratch), "init", "--quiet", "--template=")
        exclude_file = _common_directory(repository) / "info" / "exclude"
        if os.path.exists(exclude_file):
            Path(scratch, ".git", "info").mkdir(exist_ok=True)
            shutil.copyfile(exclude_file, Path(scratch, ".git", "info", "exclude"))
        return _list(repository, directory, f"--git-dir={Path(scratch, '.git')}", f"--work-tree={repository}")


def _common_directory(repository: Path) -> Path:
    """In a submodule or a linked worktree, `.git` is a file that names the directory. See gitrepository-layout(5)."""
    git_directory = repository / (_read(repository / ".git").removeprefix("gitdir: ") or ".git")
    return git_directory / _read(git_directory / "commondir")


def _read(file: Path) -> str:
    try:
        return os.fsdecode(file.read_bytes()).rstrip()
    except OSError:
        return ""


def _list(repository: Path, directory: Path, *options: str) -> GitFiles | None:
    if directory != repository:
        try:
            _git(repository, *options, "check-ignore", "--quiet", "--no-index", f"./{directory.relative_to(repository).as_posix()}")
            return None
        except subprocess.CalledProcessError as error:
            is_not_ignored = error.returncode == 1
            if not is_not_ignored:
                raise
    listed = _git(directory, *options, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return GitFiles(os.fsdecode(listed).split("\0"), os.path.exists(repository / ".GIT"))


def _git(directory: Path, *args: str) -> bytes:
    env = {name: value for name, value in os.environ.items() if not _HOOK_VARIABLES.fullmatch(name)}
    # A partial clone fetches a missing .gitignore, and a repository can configure any program as its transport.
    env["GIT_ALLOW_PROTOCOL"] = "none"
    # A repository can configure any program as its file system monitor.
    command = ["git", "-C", os.fspath(directory), "-c", "core.fsmonitor=", *args]
    return subprocess.run(command, env=env, stdin=subprocess.DEVNULL, capture_output=True, check=True).stdout
