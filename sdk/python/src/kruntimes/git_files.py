"""Asks Git which files of a directory belong to its repository."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
import unicodedata
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from .folder_error import SourceFolderError

T = TypeVar("T")

# In a Git hook, these variables would select another repository, or change the meaning of a path.
_HOOK_VARIABLES = re.compile(r"GIT_(DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|OBJECT_DIRECTORY|\w+_PATHSPECS)")


class GitFiles:
    """The files that Git tracks or would add. Paths are relative to the listed directory, with `/` as the separator."""

    def __init__(self, listed: str, ignores_case: bool) -> None:
        """`listed` is the output of `git ls-files -z -t --stage`."""
        self.optional: list[str] = []
        """The tracked entries that a checkout can lack: submodules, and the files outside a sparse checkout."""
        self._ignores_case = ignores_case
        self._entries: set[str] = set()
        self._directories: set[str] = set()
        self._tracked: set[str] = set()
        for tag, mode, path in re.findall(r"(?:\? |(\w) (\d+) \w+ \d\t)([^\0]*?)/?\0", listed):
            key = self._key(path)
            parents = [key[: slash.start()] for slash in re.finditer("/", key)]
            self._entries.add(key)
            self._directories.update(parents)
            if tag:
                self._tracked.update([key, *parents])
            if tag == "S" or mode == "160000":
                self.optional.append(path)

    def tracks(self, path: str) -> bool:
        """The result is also true for a directory that contains a tracked file."""
        return self._key(path) in self._tracked

    def has(self, path: str) -> bool:
        return self._key(path) in self._entries or self.has_files_in(path)

    def has_files_in(self, directory: str) -> bool:
        """The result is false for a submodule or a nested repository, because Git lists only its name."""
        return self._key(directory) in self._directories

    def _key(self, path: str) -> str:
        """On macOS and Windows, Git can spell a name differently than the file system."""
        return unicodedata.normalize("NFC", path.lower() if self._ignores_case else path)


def list_git_files(repository: Path, directory: Path) -> GitFiles:
    """`repository` is the directory that contains `.git`. Raises `SourceFolderError` if Git fails."""
    args = ["ls-files", "-z", "-t", "--stage", "--cached", "--others", "--exclude-standard"]
    listed = _ask_git(repository, lambda options: _git(directory, *options, *args))
    return GitFiles(os.fsdecode(listed), os.path.exists(repository / ".GIT"))


def is_ignored_folder(repository: Path, directory: Path) -> bool:
    """Raises `SourceFolderError` if Git fails."""

    def ask(options: list[str]) -> bool:
        try:
            _git(repository, *options, "check-ignore", "--quiet", "--no-index", f"./{directory.relative_to(repository).as_posix()}")
            return True
        except subprocess.CalledProcessError as error:
            if error.returncode == 1:
                return False
            raise

    return directory != repository and _ask_git(repository, ask)


def _ask_git(repository: Path, ask: Callable[[list[str]], T]) -> T:
    """`ask` passes the options to Git."""
    try:
        return ask([])
    except FileNotFoundError:
        problem = "Git is not installed; install it"
    except subprocess.CalledProcessError as error:
        problem = error.stderr.decode(errors="replace").strip()
    try:
        return _ask_scratch_repository(repository, ask)
    except (OSError, subprocess.CalledProcessError):
        advice = "To upload the folder without Git, copy it out of the repository, without .git"
        raise SourceFolderError(f"could not ask Git which files of the repository {repository} to upload: {problem}\n{advice}") from None


def _ask_scratch_repository(repository: Path, ask: Callable[[list[str]], T]) -> T:
    """Git does not open a repository that belongs to another user, which is common in containers, because its configuration can start
    programs. An empty repository gets only the list of tracked files and the ignore rules.
    """
    # In a submodule or a linked worktree, `.git` is a file that names the directory. See gitrepository-layout(5).
    own = repository / (_read(repository / ".git").removeprefix("gitdir: ") or ".git")
    exclude_file = own / _read(own / "commondir") / "info" / "exclude"
    with tempfile.TemporaryDirectory(prefix="kruntimes-ignore-") as scratch:
        _git(Path(scratch), "init", "--quiet", "--template=")
        copy = Path(scratch, ".git")
        # This fails if the repository's data is missing, so that tracked files never count as untracked.
        for name in os.listdir(own):
            if name == "index" or name.startswith("sharedindex."):
                shutil.copyfile(own / name, copy / name)
        if os.path.exists(exclude_file):
            (copy / "info").mkdir(exist_ok=True)
            shutil.copyfile(exclude_file, copy / "info" / "exclude")
        return ask([f"--git-dir={copy}", f"--work-tree={repository}"])


def _read(file: Path) -> str:
    try:
        return os.fsdecode(file.read_bytes()).rstrip()
    except OSError:
        return ""


def _git(directory: Path, *args: str) -> bytes:
    env = {name: value for name, value in os.environ.items() if not _HOOK_VARIABLES.fullmatch(name)}
    # A partial clone fetches a missing .gitignore, and a repository can configure any program as its transport.
    env["GIT_ALLOW_PROTOCOL"] = "none"
    # A repository can configure any program as its file system monitor.
    command = ["git", "-C", os.fspath(directory), "-c", "core.fsmonitor=", *args]
    return subprocess.run(command, env=env, stdin=subprocess.DEVNULL, capture_output=True, check=True).stdout


def commit_of_folder(directory: Path) -> str | None:
    """Returns the commit of a folder, with `-dirty` if the folder differs from it. Returns None if Git cannot tell."""
    try:
        # The second argument fails if the commit does not contain the folder.
        commit = _git(directory, "rev-parse", "HEAD", "HEAD:./").decode().split()[0]
        # A repository can configure any program as a filter, and `git status` would start it.
        settings = os.fsdecode(_git(directory, "config", "-z", "--name-only", "--list")).split("\0")
        filters = [name for name in settings if name.startswith("filter.")]
        if any("=" in name for name in filters):
            return None
        options = ["--no-optional-locks", *(word for name in filters for word in ("-c", f"{name}="))]
        changes = _git(directory, *options, "status", "--porcelain", "--untracked-files=normal", "--ignore-submodules=dirty", ".")
    except (OSError, subprocess.CalledProcessError):
        return None
    return f"{commit}-dirty" if changes else commit
