"""The local half of Batches with files. It follows the same rules and formats as the TypeScript SDK."""

from __future__ import annotations

import hashlib
import json
import os
import re
import stat
import sys
import uuid
from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import suppress

from .batches import MAX_ITEMS, MAX_LIST_BYTES
from .errors import KruntimesError
from .folders import folded_name, is_local_name, is_repository_metadata, open_replacement
from .models import ItemFile, ItemResult
from .private_files import warn_about_private_files

_PIECE_BYTES = 16 * 1024 * 1024
_MAX_INPUT_BYTES = 640 * _PIECE_BYTES
_PAGE_BYTES = 2 * 1024 * 1024
_CACHED_PAGES = 4
_RESERVED = ".kruntimes"
_INFERRED_BASE = "kruntimes.io/inferred-base-dir"
_UNPRINTABLE = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff\ufffd]")


class BatchFilesError(KruntimesError):
    """Local files cannot be used as items, or the files of items cannot be saved as they are named."""


class LocalFiles:
    """Items that are files on this machine. Each item runs in a separate directory that has its file, and receives the file's path.

    Specify files, directories, and patterns with `*`, `?` and `**`. Directories and patterns skip hidden files. The paths that
    the items receive are relative to `base_dir`.
    """

    def __init__(self, *paths: str | os.PathLike[str], base_dir: str | os.PathLike[str] | None = None) -> None:
        self.paths = tuple(os.fspath(path) for path in paths)
        """The files, directories and patterns."""
        self.base_dir = base_dir
        """The base directory of the files. Default: the deepest directory that contains everything that you specify."""


def _is_inside(directory: str, path: str) -> bool:
    return os.path.normcase(os.path.join(path, "")).startswith(os.path.normcase(os.path.join(directory, "")))


def _is_ambiguous(path: str, base: str, output_dir: str) -> bool:
    """Whether the output directory has a file at `path`, and also at the path that a base further up would give."""
    segments = base.split(os.sep)[1:]
    return os.path.exists(os.path.join(output_dir, path)) and any(
        os.path.exists(os.path.join(output_dir, parents, path))
        # A directory can contain another with the same name, which explains the second file.
        and (os.path.join(output_dir, parents) == base or not os.path.exists(os.path.join(base, parents)))
        for parents in (os.sep.join(segments[start:]) for start in range(len(segments)))
    )


def _overwrite_error(target: str, base: str) -> BatchFilesError:
    return BatchFilesError(
        f"the output for another file would overwrite {target}, because paths are relative to {base}, which was inferred from the "
        "input files; set base_dir in LocalFiles, or use another output directory"
    )


class InputFiles:
    """The files that `LocalFiles` selects. `output_dir` is not searched, so that a second run does not process the first results."""

    def __init__(self, files: LocalFiles, output_dir: str | os.PathLike[str] | None) -> None:
        self._skipped = None if output_dir is None else os.path.abspath(output_dir)
        self._base = "" if files.base_dir is None else os.path.abspath(files.base_dir)
        found = set[str]()
        for pattern in files.paths:
            try:
                root, matches = self._expand(pattern)
                if files.base_dir is not None and not _is_inside(self._base, root):
                    raise ValueError(f"it is outside the base directory {self._base}")
                self._base = os.path.commonpath([self._base or root, root])
            except (OSError, ValueError) as error:
                raise BatchFilesError(f"cannot use {pattern!r} as input: {error}") from error
            found.update(matches)
        self.paths = sorted(file[len(os.path.join(self._base, "")) :].replace(os.sep, "/") for file in found)
        self.lines = bytearray()
        """The list of the items. It is complete after the last piece."""
        for path in self.paths:
            if _UNPRINTABLE.search(path) or _RESERVED in path.lower().split("/"):
                raise BatchFilesError(f"cannot use {path!r} as input: the path is reserved, or is not printable UTF-8; rename the file")
        if len(found) > MAX_ITEMS or sum(map(os.path.getsize, found)) > _MAX_INPUT_BYTES:
            raise BatchFilesError(f"the input exceeds {MAX_ITEMS} files or {_MAX_INPUT_BYTES >> 30} GiB; divide it among several Batches")
        # The base of a single directory or pattern does not depend on the files in it.
        is_inferred = files.base_dir is None and (len(files.paths) > 1 or any(map(os.path.isfile, files.paths)))
        self.annotations = {_INFERRED_BASE: os.path.realpath(self._base)} if is_inferred else {}
        if self.paths:
            warn_about_private_files(self._base, self.paths)
        """Annotations for the Batch, with which any client can later save its files safely."""
        if is_inferred and self._skipped is not None:
            self._check_edit_in_place(found, self._skipped)

    def _check_edit_in_place(self, found: set[str], output_dir: str) -> None:
        """In a list of files that are edited in place, one file from elsewhere moves the base above the output directory."""
        if not _is_inside(output_dir, self._base) and any(_is_inside(output_dir, file) for file in found):
            for path in self.paths:
                if os.path.exists(target := os.path.join(output_dir, path)):
                    raise _overwrite_error(target, self._base)

    def _expand(self, pattern: str) -> tuple[str, list[str]]:
        """Returns the directory in which the search began, and the files."""
        if os.path.exists(pattern) and not os.path.isdir(pattern):
            root, matches = os.path.dirname(os.path.abspath(pattern)), [os.path.abspath(pattern)]
        else:
            segments = pattern.replace(os.sep, "/").split("/")
            first = len(segments) if os.path.isdir(pattern) else next((at for at, one in enumerate(segments) if re.search("[*?]", one)), -1)
            if first < 0:
                raise ValueError("there is no such file or directory")
            root = os.path.abspath("/".join([*segments[:first], ""]))
            matches = list(self._walk(root, root, [one for one in segments[first:] if one]))
        # An empty directory is normal on a day without data, but a pattern without matches is often a mistake.
        if not matches and not os.path.isdir(pattern):
            raise ValueError("no files were found; hidden files count only if you specify them")
        for file in matches:
            if not os.path.isfile(file):
                raise ValueError(f"{file} is not a regular file")
        return root, matches

    def _walk(self, root: str, directory: str, segments: Sequence[str]) -> Iterator[str]:
        segment, *rest = segments or ["**"]
        if segment == "**" and rest:
            yield from self._walk(root, directory, rest)
        matcher = re.compile(re.sub(r"(\\\*)+", ".*", re.escape(segment)).replace(r"\?", "."), re.S)
        for entry in list(os.scandir(directory)):
            if not matcher.fullmatch(entry.name) or entry.path == self._skipped or (entry.name[0] == "." and segment[0] != "."):
                continue
            if entry.is_dir(follow_symlinks=False):
                yield from self._walk(root, entry.path, segments if segment == "**" else rest)
            elif not rest:
                if entry.is_symlink() and not os.path.realpath(entry.path).startswith(os.path.join(os.path.realpath(root), "")):
                    raise ValueError(f"{entry.path} is a symbolic link that leaves {root}; specify the link itself to include it")
                yield entry.path

    def pieces(self) -> Iterator[bytearray]:
        """Yields the concatenated contents, in the pieces to upload."""
        piece, size = bytearray(), 0
        for path in self.paths:
            offset = size
            try:
                with open(os.path.join(self._base, path), "rb", buffering=0) as file:
                    info = os.fstat(file.fileno())
                    while data := file.read(min(64 * 1024, _PIECE_BYTES - len(piece))):
                        piece += data
                        size += len(data)
                        if len(piece) == _PIECE_BYTES:
                            yield piece
                            piece = bytearray()
            except OSError as error:
                raise BatchFilesError(f"cannot read {path!r}: {error}") from error
            is_executable = bool(info.st_mode & stat.S_IXUSR) and os.name != "nt"
            fields = [path, offset, size - offset, max(0, int(info.st_mtime)), is_executable]
            self.lines += json.dumps(fields, ensure_ascii=False, separators=(",", ":")).encode() + b"\n"
            if len(self.lines) > MAX_LIST_BYTES:
                raise BatchFilesError(f"the list of files is larger than {MAX_LIST_BYTES >> 20} MiB; divide it among several Batches")
        if piece:
            yield piece


class OutputFolder:
    """Saves the files of items. The names come from user code, so they are hostile."""

    def __init__(self, directory: str | os.PathLike[str]) -> None:
        self._root = os.path.realpath(directory)
        self._owners: dict[str, tuple[int, str | None]] = {}
        """The item and the digest for each path. A directory has no digest."""
        self._was_empty: dict[str, bool] = {}
        """Whether each directory was empty before any file was saved."""
        self._pages: dict[str, bytes] = {}
        self._conflicts, self._first_conflict = 0, ""
        try:
            os.makedirs(directory, exist_ok=True)
            self._was_empty[self._root] = not os.listdir(directory)
        except OSError as error:
            raise BatchFilesError(f"cannot create the output directory: {error}") from error

    def check(self) -> None:
        """Raises `BatchFilesError` if any file was saved under another path."""
        if self._conflicts:
            files = "1 file was" if self._conflicts == 1 else f"{self._conflicts} files were"
            raise BatchFilesError(f"{files} saved in {os.path.join(self._root, _RESERVED, 'item-INDEX')} instead, because {self._first_conflict}")

    def add_page(self, key: str, data: bytes) -> None:
        self._pages[key] = data
        if len(self._pages) > _CACHED_PAGES:
            del self._pages[next(iter(self._pages))]

    def save(self, results: Sequence[ItemResult], annotations: Mapping[str, str]) -> Generator[str, None, None]:
        """Saves the files of the results. It yields the key of each page that it needs, and expects `add_page` before it continues."""
        base = annotations.get(_INFERRED_BASE)
        for result in results:
            # A failed item's files are saved separately, so that they neither pass as results nor replace a file.
            prefix = f"{_RESERVED}/failed-item-{result.index}/" if result.error else ""
            for file in (result.error or result).files or ():
                if base and not result.error and os.path.exists(existing := os.path.join(self._root, file.path)):
                    if any(_is_ambiguous(path, base, self._root) for path in (file.path, result.input or file.path)):
                        raise _overwrite_error(existing, base)
                subject = f"{file.path!r} of item {result.index}"
                try:
                    if target := self._target(result.index, prefix, file, subject):
                        yield from self._write(target, file, subject)
                except OSError as error:
                    raise BatchFilesError(f"cannot save {subject}: {error}") from error

    def _target(self, index: int, prefix: str, file: ItemFile, subject: str) -> str | None:
        """Returns the local path for a file, or None if the same file is already there."""
        if not all(is_local_name(name) and name.lower() != _RESERVED for name in file.path.split("/")):
            raise BatchFilesError(f"cannot save {subject}, because the name is not valid on this machine")
        # The usual file systems of macOS and Windows ignore case.
        key = prefix + (file.path if sys.platform == "linux" else folded_name(file.path))
        parents = (self._owners.setdefault(key[: slash.start()], (index, None)) for slash in re.finditer("/", key))
        owner = self._owners.get(key)
        if owner is not None and owner[1] == file.digest:
            return None
        owner = owner or next((parent for parent in parents if parent[1] is not None), None)
        if owner is None:
            self._owners[key] = (index, file.digest)
            if target := self._prepare(prefix + file.path):
                return target
        is_metadata = any(map(is_repository_metadata, file.path.split("/")))
        local = "the repository metadata of an existing directory" if is_metadata else "an existing file, directory or link"
        other = local if owner is None else f"a file of item {owner[0]}"
        self._conflicts += 1
        self._first_conflict = self._first_conflict or f"{subject} conflicts with {other}"
        copy = f"-{self._conflicts}" if owner and owner[0] == index else ""
        if target := self._prepare(f"{_RESERVED}/item-{index}{copy}/{prefix}{file.path}"):
            return target
        raise BatchFilesError(f"cannot save {subject}, because it conflicts with {other}")

    def _prepare(self, path: str) -> str | None:
        """Creates the parents of a file, and returns its local path. Returns None if anything but a regular file is in the way, or
        if the file is repository metadata for a directory that already had files.
        """

        def is_protected(directory: str, name: str) -> bool:
            return is_repository_metadata(name) and not self._was_empty[directory] and not path.startswith(f"{_RESERVED}/")

        *parents, name = path.split("/")
        directory = self._root
        for parent in parents:
            if is_protected(directory, parent):
                return None
            directory = os.path.join(directory, parent)
            with suppress(FileExistsError):
                os.mkdir(directory)
            info = os.lstat(directory)
            # A junction on Windows is a directory that redirects, like a link.
            if not stat.S_ISDIR(info.st_mode) or getattr(info, "st_reparse_tag", 0) == 0xA0000003:
                return None
            if directory not in self._was_empty:
                self._was_empty[directory] = not os.listdir(directory)
        if is_protected(directory, name):
            return None
        target = os.path.join(directory, name)
        return target if not os.path.lexists(target) or stat.S_ISREG(os.lstat(target).st_mode) else None

    def _write(self, target: str, file: ItemFile, subject: str) -> Iterator[str]:
        partial = os.path.join(os.path.dirname(target), f"{_RESERVED}-{uuid.uuid4().hex}.part")
        digest, at, end = hashlib.sha256(), file.offset, file.offset + file.size_bytes
        try:
            with open_replacement(partial, target, 0o777 if file.executable else 0o666) as output:
                while at < end:
                    page, start = divmod(at, _PAGE_BYTES)
                    if (key := f"{file.segment}.{page}") not in self._pages:
                        yield key
                    if not (data := self._pages[key][start : start + end - at]):
                        break
                    digest.update(data)
                    at += output.write(data)
            if f"sha256:{digest.hexdigest()}" != file.digest:
                raise BatchFilesError(f"{subject} is damaged in the artifact store")
            os.replace(partial, target)
        except BaseException:
            with suppress(OSError):
                os.remove(partial)
            raise
