"""The rules and the local half of copying a folder. The names that come from a session are hostile."""

from __future__ import annotations

import errno
import os
import re
import threading
import unicodedata
from collections.abc import Generator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

from .errors import OperationFailedError
from .file_selection import find_left_out
from .models import FolderResult, SkippedEntry
from .source import warn_about_left_out

DEFAULT_MAX_BYTES = 10 * 1024**3
MAX_ENTRIES = 1_000_000
NAMED_FAILURES = 5
NOT_UTF8 = "its name is not valid UTF-8"
SPECIAL_FILE = "it is a pipe, socket or device"
REPOSITORY_METADATA = "it is repository metadata, and the local folder is not empty; to copy it, specify it as the source"
INVALID_ON_WINDOWS = re.compile(
    r'[<>:"\\|?*\x00-\x1f]|[. ]\Z|\A(con|conin\$|conout\$|prn|aux|nul|com[1-9¹²³]|lpt[1-9¹²³]) *(\.|\Z)'
    r"|\A(?=[^.]{1,8}(\.[^.]{1,3})?\Z)[^.]+~[0-9]+(\.|\Z)",
    re.I,
)
"""Windows reads these characters as separators, drives or streams, and these names as devices or as short names of other files."""


@dataclass(frozen=True)
class LocalEntry:
    local: Path
    remote: str
    is_directory: bool


class FolderReport:
    """Counts what a copy has done, and enforces its limits. Several threads can use it."""

    def __init__(self, max_bytes: int) -> None:
        if not max_bytes >= 0:
            raise ValueError(f"max_bytes is {max_bytes}; use a number of bytes that is 0 or more")
        self._max_bytes = max_bytes
        self._lock = threading.Lock()
        self._entries = self._files = self._bytes = 0
        self._skipped: list[SkippedEntry] = []
        self._failures: list[str] = []

    def count(self, *, entries: int = 0, files: int = 0, size: int = 0) -> None:
        with self._lock:
            self._entries += entries
            self._files += files
            self._bytes += size
        if self._entries > MAX_ENTRIES:
            raise ValueError(f"the folder has more than {MAX_ENTRIES} entries; copy it in parts")
        if self._bytes > self._max_bytes:
            raise ValueError(f"the folder has more than {self._max_bytes} bytes; raise max_bytes to copy it")

    def skip(self, path: str | Path, reason: str) -> None:
        self._skipped.append(SkippedEntry(path=str(path), reason=reason))

    def fail(self, path: str | Path, reason: str | Exception) -> None:
        """Raises an error that does not only affect this entry."""
        if isinstance(reason, Exception) and not _affects_one_entry(reason):
            raise reason
        line = f"{path}: {reason}"
        self._failures.append("".join(each if each.isprintable() else ascii(each)[1:-1] for each in line))

    def result(self) -> FolderResult:
        if self._failures:
            summary = f"could not copy {len(self._failures)} of the entries; everything else was copied"
            raise OperationFailedError("FileFailed", "\n".join([summary, *sorted(self._failures)[:NAMED_FAILURES]]))
        return FolderResult(file_count=self._files, size_bytes=self._bytes, skipped=tuple(self._skipped))


def _affects_one_entry(error: Exception) -> bool:
    if isinstance(error, OperationFailedError):
        return error.reason in ("Invalid", "NotFound", "AlreadyExists", "FileFailed")
    return isinstance(error, OSError) and error.errno != errno.ENOSPC


def remote_join(directory: str, name: str) -> str:
    """Leaves `..` for the session to resolve, and does not turn a file named `~` into the home directory."""
    prefix = directory.rstrip("/")
    return name if prefix == "." and name != "~" else f"{prefix}/{name}"


def walk(local: Path, remote: str, report: FolderReport) -> Generator[LocalEntry, None, None]:
    """Yields what to upload, each directory before its entries."""
    root = local.resolve()
    left_out = find_left_out(root)
    warn_about_left_out(str(local), left_out)
    yield from _walk(local, remote, report, {root / path: reason for path, reason in left_out}, ())


def _walk(local: Path, remote: str, report: FolderReport, reasons: dict[Path, str], ancestors: tuple[Path, ...]) -> Generator[LocalEntry, None, None]:
    """`reasons` has the real paths of the entries to leave out, and `ancestors` the real paths of the parent directories."""
    ancestors = (*ancestors, local.resolve())
    names = sorted(os.listdir(local), key=os.fsencode)
    yield LocalEntry(local, remote, is_directory=True)
    for name in names:
        report.count(entries=1)
        path, target = local / name, remote_join(remote, name)
        try:
            if reason := reasons.get(ancestors[-1] / name) or _reason_to_skip(path, ancestors):
                report.skip(path, reason)
            elif path.is_dir():
                yield from _walk(path, target, report, reasons, ancestors)
            else:
                yield LocalEntry(path, target, is_directory=False)
        except OSError as error:
            report.fail(path, error)


def _reason_to_skip(path: Path, ancestors: tuple[Path, ...]) -> str | None:
    if re.search("[\ud800-\udfff]", path.name):
        return NOT_UTF8
    if not path.exists():
        return "it is a broken symbolic link, or it was deleted during the copy"
    real = path.resolve()
    if not real.is_relative_to(ancestors[0]):
        return "it is a link that leaves the folder"
    if any(ancestor.is_relative_to(real) for ancestor in ancestors):
        return "it is a symbolic link to one of its parent directories, which would cause an endless loop"
    return None if real.is_dir() or real.is_file() else SPECIAL_FILE


def is_local_name(name: str, system: str = os.name) -> bool:
    """Whether joining the name to a directory refers to a file with exactly that name in that directory."""
    if name in ("", ".", "..") or "/" in name or "\0" in name:
        return False
    return system != "nt" or not INVALID_ON_WINDOWS.search(name)


def folded_name(name: str) -> str:
    """Returns a key that is equal for all names that macOS or Windows may treat as one, such as `Maß`, `MASS` and `mass`."""
    return unicodedata.normalize("NFD", name.lower().upper())


def is_repository_metadata(name: str) -> bool:
    """Whether a version control system keeps its history, settings and hooks under this name. HFS+ ignores format characters."""
    return "".join(each for each in folded_name(name) if unicodedata.category(each) != "Cf") in (".GIT", ".HG", ".SVN", ".JJ", ".BZR")


def open_replacement(partial: str | os.PathLike[str], target: str | os.PathLike[str], mode: int = 0o666) -> BinaryIO:
    """Creates the file that will replace `target`. It never gets more permissions than `target` has."""
    with suppress(OSError):
        mode &= os.stat(target).st_mode
    return open(partial, "xb", opener=lambda path, flags: os.open(path, flags, mode))


def reason_not_to_write(directory: Path, name: str, twin: str | None) -> str | None:
    """`twin` is an earlier name in the directory that differs only in case."""
    if not is_local_name(name):
        return "its name is not valid on this machine"
    path = directory / name
    if not os.path.lexists(path):
        return None
    if twin is not None and not {twin, name} <= set(os.listdir(directory)):
        return f"the local file system treats its name as identical to {twin}"
    # The session chooses these names, so it must not be able to write through a link to some other place on this machine.
    # A junction on Windows is not a symbolic link, but it resolves to another directory.
    if path.is_symlink() or path.resolve().parent != directory.resolve() or not (path.is_file() or path.is_dir()):
        return f"{path} is a link or a special file"
    return None
