"""Turns a folder into the source of a Run or a Function. A small folder is included in the spec, and a large one is uploaded."""

from __future__ import annotations

import base64
import gzip
import hashlib
import io
import logging
import math
import os
import re
import stat
import sys
import tarfile
from collections.abc import Awaitable, Callable, Generator, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from .compressed_size import min_compressed_bytes
from .file_selection import FileSelection, is_link
from .file_selection import LeftOut as LeftOut
from .folder_error import SourceFolderError as SourceFolderError

_MIB = 1024 * 1024
_MAX_INLINE_BYTES = 192 * 1024
_MAX_UPLOAD_BYTES = 64 * _MIB
_PART_BYTES = 512 * 1024
_MAX_ENTRIES = 20_000
_MAX_BYTES = 256 * _MIB
_MAX_DEPTH = 100
_MAX_REWINDS = 3

_TRIM_ADVICE = "list the files that the program does not need in .gitignore and untrack them"
_GENERATED_NAMES = {
    r"node_modules": "installed packages",
    r"__pycache__|\.(mypy|pytest|ruff)_cache|\.tox|\.nox|\.ipynb_checkpoints": "Python cache",
}

Json = dict[str, Any]


@dataclass(frozen=True)
class PackedFolder:
    """A folder as a tar.gz archive, with the paths of its files and what was left out."""

    archive: bytes
    files: list[str]
    left_out: list[LeftOut]
    commit: str | None = None


class _SourceFile(NamedTuple):
    path: str
    file: Path
    info: os.stat_result


class _LimitedOutput(io.BytesIO):
    """Stops the compression as soon as the archive is too large."""

    def __init__(self, error: SourceFolderError) -> None:
        super().__init__()
        self._error = error

    def write(self, data: Any) -> int:
        if self.tell() + len(data) > _MAX_UPLOAD_BYTES:
            raise self._error
        return super().write(data)


def pack_folder(directory: str | os.PathLike[str]) -> PackedFolder:
    """Packs a folder. An unchanged folder gives the same archive.

    It includes every file that Git tracks. Of the other files, it leaves out what Git ignores, `.git`, `node_modules`, virtual
    environments, Python caches, and `.env` and `.secrets` files.
    """
    try:
        return _pack(Path(directory).resolve(strict=True), os.fspath(directory))
    except OSError as error:
        raise SourceFolderError(f"could not read the folder {os.fspath(directory)}: {error}") from error


def warn_about_left_out(directory: str, left_out: list[LeftOut]) -> None:
    """Logs what was left out, unless no program could miss it."""
    by_reason: dict[str, list[str]] = {}
    for path, reason in left_out:
        by_reason.setdefault(reason, []).append(path if re.fullmatch(r"[\w./@+-]+", path) else repr(path))
    if by_reason.keys() <= {"Git data", "Python cache"}:
        return
    groups = []
    for reason, paths in by_reason.items():
        more = f" and {len(paths) - 3} more" if len(paths) > 3 else ""
        groups.append(f"{', '.join(paths[:3])}{more} ({reason})")
    logging.getLogger("kruntimes").warning("%s: left out %s", directory, "; ".join(groups))


def read_artifact(path: str | os.PathLike[str]) -> tuple[bytes, Json]:
    """Returns the content of a file or folder, and the fields that describe it in an artifact reference."""
    file, label, name = Path(path).resolve(strict=True), os.fspath(path), os.path.basename(os.path.abspath(path))
    info = file.stat()
    if stat.S_ISDIR(info.st_mode):
        try:
            # Data is often listed in .gitignore.
            folder = _pack(file, label, gitignore=False)
        except SourceFolderError as error:
            raise SourceFolderError(re.sub(r"(, or|;) list [a-z ]+ in \.gitignore and untrack (it|them)$", "", str(error))) from None
        warn_about_left_out(label, folder.left_out)
        return folder.archive, {"name": name, "type": "Directory"}
    if not stat.S_ISREG(info.st_mode):
        raise SourceFolderError(f"{label} is not a regular file or a folder")
    if info.st_size > _MAX_UPLOAD_BYTES:
        raise SourceFolderError(f"{label} has {info.st_size} bytes, but an uploaded file can have at most {_MAX_UPLOAD_BYTES // _MIB} MiB")
    return file.read_bytes(), {"name": name, "type": "File", **({"executable": True} if _is_executable(file, info) else {})}


def source_of(packed: PackedFolder, send: Callable[[Json], Json]) -> Json:
    """Returns `spec.source` for a folder. `send` makes one request to the Upload API, and is called only for a large folder."""
    steps = _source_steps(packed.archive)
    try:
        request = next(steps)
        while True:
            request = steps.send(send(request))
    except StopIteration as end:
        return dict(end.value)


async def async_source_of(packed: PackedFolder, send: Callable[[Json], Awaitable[Json]]) -> Json:
    """Like `source_of`, for asyncio."""
    steps = _source_steps(packed.archive)
    try:
        request = next(steps)
        while True:
            request = steps.send(await send(request))
    except StopIteration as end:
        return dict(end.value)


def _source_steps(archive: bytes) -> Generator[Json, Json, Json]:
    if len(archive) <= _MAX_INLINE_BYTES:
        return {"archive": base64.b64encode(archive).decode()}
    return (yield from upload_steps(archive))


def upload_steps(archive: bytes | bytearray) -> Generator[Json, Json, Json]:
    """Yields the requests that upload any content, and receives their responses."""
    ref = {"digest": f"sha256:{hashlib.sha256(archive).hexdigest()}", "sizeBytes": len(archive)}
    offset = (yield ref)["nextOffset"]
    rewinds = 0
    while offset != len(archive):
        data = base64.b64encode(archive[offset : offset + _PART_BYTES]).decode()
        next_offset = (yield {**ref, "part": {"offset": offset, "data": data}})["nextOffset"]
        rewinds += next_offset <= offset
        if rewinds > _MAX_REWINDS:
            raise ConnectionError("parts of the upload keep disappearing; check that all Pods of the Runtime share one store")
        offset = next_offset
    return {"upload": ref}


def _pack(root: Path, label: str, gitignore: bool = True) -> PackedFolder:
    left_out: list[LeftOut] = []
    selection = FileSelection(root, gitignore, _generated_reason)
    files = _list_files(root, label, selection, left_out)
    left_out += selection.not_checked_out()
    if not files:
        raise SourceFolderError(f"{label} has no files to include")
    too_large = _too_large(label, files)
    may_not_fit = sum(info.st_size for _, _, info in files) > _MAX_UPLOAD_BYTES
    if may_not_fit and sum(min_compressed_bytes(file, info.st_size) for _, file, info in files) > _MAX_UPLOAD_BYTES:
        raise too_large
    output = _LimitedOutput(too_large)
    with gzip.GzipFile(fileobj=output, mode="wb", compresslevel=6, mtime=0) as compressed:
        with tarfile.open(fileobj=compressed, mode="w", format=tarfile.PAX_FORMAT) as archive:
            for path, file, info in files:
                entry = tarfile.TarInfo(path)
                entry.mode = 0o755 if _is_executable(file, info) else 0o644
                with file.open("rb") as content:
                    entry.size = os.fstat(content.fileno()).st_size
                    archive.addfile(entry, content)
    return PackedFolder(output.getvalue(), [file.path for file in files], left_out)


def _too_large(label: str, files: list[_SourceFile]) -> SourceFolderError:
    largest = sorted(files, key=lambda file: -file.info.st_size)[:3]
    sizes = ", ".join(f"{path} ({math.ceil(info.st_size / _MIB)} MiB)" for path, _, info in largest)
    return SourceFolderError(f"{label} exceeds the limit of {_MAX_UPLOAD_BYTES // _MIB} MiB compressed; its largest files are {sizes}; {_TRIM_ADVICE}")


def _list_files(root: Path, label: str, selection: FileSelection, left_out: list[LeftOut]) -> list[_SourceFile]:
    files: list[_SourceFile] = []
    total = 0
    for count, (path, file) in enumerate(_walk([root], "", selection, left_out), 1):
        if count > _MAX_ENTRIES:
            raise SourceFolderError(f"{label} has more than {_MAX_ENTRIES} files and directories; {_TRIM_ADVICE}")
        info = file.stat()
        if stat.S_ISDIR(info.st_mode):
            continue
        if not stat.S_ISREG(info.st_mode):
            raise _invalid(path, "is a socket, a pipe or a device")
        total += info.st_size
        if total > _MAX_BYTES:
            raise SourceFolderError(f"{label} exceeds the limit of {_MAX_BYTES // _MIB} MiB at {path}; {_TRIM_ADVICE}")
        files.append(_SourceFile(path, file, info))
    return files


def _walk(parents: list[Path], prefix: str, selection: FileSelection, left_out: list[LeftOut]) -> Iterator[tuple[str, Path]]:
    """Yields the entries of the last directory in `parents` in a fixed order, and follows links that stay inside the first."""
    root = parents[0]
    for name in sorted(os.listdir(parents[-1]), key=os.fsencode):
        path, file = prefix + name, parents[-1] / name
        if reason := selection.reason(file.relative_to(root).as_posix()):
            left_out.append(LeftOut(path, reason))
            continue
        if re.search("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff\ufffd]", name):
            raise _invalid(path, "has a name that is not printable UTF-8")
        real = _follow(root, file, path) if is_link(file) else file
        yield path, real
        if real.is_dir():
            if real in parents:
                raise _invalid(path, "is a symbolic link to a directory that contains it")
            if len(parents) >= _MAX_DEPTH:
                raise _invalid(path, f"is more than {_MAX_DEPTH - 1} levels deep")
            yield from _walk([*parents, real], f"{path}/", selection, left_out)


def _is_executable(file: Path, info: os.stat_result, platform: str = sys.platform) -> bool:
    """Windows has no executable bit, so a script with a `#!` line or a Linux binary gets the bit there."""
    if platform != "win32":
        return bool(info.st_mode & stat.S_IXUSR)
    with file.open("rb") as content:
        return content.read(4).startswith((b"#!", b"\x7fELF"))


def _invalid(path: str, problem: str) -> SourceFolderError:
    return SourceFolderError(f"{path!r} {problem}; remove it, or list it in .gitignore and untrack it")


def _follow(root: Path, link: Path, path: str) -> Path:
    """Returns a link's target."""
    if not link.exists():
        raise _invalid(path, "is a symbolic link whose target does not exist")
    real = link.resolve()
    if not real.is_relative_to(root):
        raise _invalid(path, f"is a symbolic link to {real}, which is outside the folder")
    return real


def _generated_reason(file: Path) -> str | None:
    if os.path.lexists(file / "pyvenv.cfg") or os.path.lexists(file / "conda-meta" / "history"):
        return "virtual environment"
    return next((reason for pattern, reason in _GENERATED_NAMES.items() if re.fullmatch(pattern, file.name)), None)
