"""Copies folders to and from a session."""

from __future__ import annotations

import os
import uuid
from collections import deque
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, suppress
from pathlib import Path
from typing import Any

from .aio_concurrency import AsyncWorker, to_thread, uninterrupted
from .aio_files import AsyncFileMethods
from .content import async_chunks_of
from .folders import (
    DEFAULT_MAX_BYTES,
    NOT_UTF8,
    REPOSITORY_METADATA,
    SPECIAL_FILE,
    FolderReport,
    folded_name,
    is_repository_metadata,
    open_replacement,
    reason_not_to_write,
    remote_join,
    walk,
)
from .models import FolderResult

MAX_TRANSFERS = 16
"""Overlapping the transfers hides the round trips, which dominate the time for small files."""


class AsyncFolderMethods(AsyncFileMethods):
    async def upload_folder(
        self,
        local_path: str | os.PathLike[str],
        path: str | os.PathLike[str] = ".",
        *,
        max_bytes: int = DEFAULT_MAX_BYTES,
    ) -> FolderResult:
        """Copies the contents of a folder on this machine into a directory of the session. It skips `.git`, links that
        leave the folder, and the untracked files that Git ignores or that may contain secrets, such as `.env`.

        Raises `OperationFailedError` with the reason `FileFailed` if some entries could not be copied, and `ValueError`
        after `max_bytes`, which is 10 GiB by default.
        """
        async with _AsyncFolderCopy(self, max_bytes) as copy:
            await copy.upload(Path(local_path), os.fspath(path))
        return copy.report.result()

    async def download_folder(
        self, path: str | os.PathLike[str], local_path: str | os.PathLike[str], *, max_bytes: int = DEFAULT_MAX_BYTES
    ) -> FolderResult:
        """Copies the contents of a directory of the session into a folder on this machine. Links are skipped, and nothing
        is written outside the folder. Raises the same errors as `upload_folder()`.
        """
        async with _AsyncFolderCopy(self, max_bytes) as copy:
            await copy.download(os.fspath(path), Path(local_path))
        return copy.report.result()


class _AsyncFolderCopy:
    """One copy of a directory. An entry that cannot be copied is reported, and the copy continues."""

    def __init__(self, session: AsyncFileMethods, max_bytes: int) -> None:
        self.report = FolderReport(max_bytes)
        self._session = session
        self._transfers: deque[tuple[str | Path, AsyncWorker[None]]] = deque()
        self._is_stopped = False

    async def __aenter__(self) -> _AsyncFolderCopy:
        return self

    async def __aexit__(self, *_: object) -> None:
        # After an error, the remaining transfers stop and remove their partial files.
        self._is_stopped = True
        await uninterrupted(self._discard_transfers)

    async def upload(self, local: Path, remote: str) -> None:
        entries = walk(local, remote, self.report)
        while entry := await to_thread(next, entries, None):
            if not entry.is_directory:
                await self._transfer(entry.local, self._upload_file, entry.local, entry.remote)
                continue
            try:
                await self._session.make_directory(entry.remote)
            except Exception as error:
                if entry.local == local:
                    raise
                self.report.fail(entry.local, error)
        await self._wait_until(0)

    async def download(self, remote: str, local: Path) -> None:
        await self._download_directory(remote, local)
        await self._wait_until(0)

    async def _upload_file(self, local: Path, remote: str) -> None:
        with await to_thread(local.open, "rb") as file:
            # Windows has no executable bit, so its modes would remove that bit from a file in the session.
            mode = None if os.name == "nt" else os.fstat(file.fileno()).st_mode & 0o777
            await self._session.write_file(remote, self._counted(async_chunks_of(file)), mode=mode)

    async def _download_directory(self, remote: str, local: Path) -> None:
        entries = await self._session.list_files(remote, details=True)
        await to_thread(local.mkdir, parents=True, exist_ok=True)
        skips_metadata = any(is_repository_metadata(entry.name) for entry in entries) and bool(os.listdir(local))
        by_folded_name: dict[str, str] = {}
        for entry in entries:
            self.report.count(entries=1)
            source = remote_join(remote, entry.name)
            folded = folded_name(entry.name)
            if twin := by_folded_name.get(folded):
                # The file system can only be asked about the twin once the twin has been written.
                await self._wait_until(0)
            try:
                if entry.valid_name is False:
                    self.report.skip(source, NOT_UTF8)
                elif entry.kind not in ("File", "Directory"):
                    self.report.skip(source, "it is a link" if entry.kind == "Symlink" else SPECIAL_FILE)
                elif skips_metadata and is_repository_metadata(entry.name):
                    self.report.skip(source, REPOSITORY_METADATA)
                elif reason := await to_thread(reason_not_to_write, local, entry.name, twin):
                    self.report.fail(source, reason)
                elif entry.kind == "Directory":
                    by_folded_name[folded] = entry.name
                    await self._download_directory(source, local / entry.name)
                else:
                    by_folded_name[folded] = entry.name
                    await self._transfer(source, self._download_file, source, local / entry.name, entry.mode & 0o777)
            except RecursionError:
                self.report.fail(source, "it is nested too deeply")
            except Exception as error:
                self.report.fail(source, error)

    async def _download_file(self, remote: str, local: Path, mode: int) -> None:
        # The temporary name does not contain the real name, which may already have the maximum length.
        temporary = local.with_name(f".krt-{uuid.uuid4()}")
        try:
            with open_replacement(temporary, local, mode) as file:
                async for chunk in self._counted(self._session.read_stream(remote)):
                    await to_thread(file.write, chunk)
            os.replace(temporary, local)
        finally:
            temporary.unlink(missing_ok=True)

    async def _counted(self, chunks: AsyncGenerator[Any, None]) -> AsyncGenerator[bytes, None]:
        async with aclosing(chunks):
            async for chunk in chunks:
                if self._is_stopped:
                    raise InterruptedError("the copy was stopped")
                self.report.count(size=len(chunk))
                yield chunk

    async def _transfer(self, path: str | Path, copy: Callable[..., Any], *args: object) -> None:
        self._transfers.append((path, AsyncWorker(copy, *args)))
        await self._wait_until(MAX_TRANSFERS - 1)

    async def _wait_until(self, left: int) -> None:
        while len(self._transfers) > left:
            path, worker = self._transfers[0]
            try:
                await worker.join()
                self.report.count(files=1)
            except Exception as error:
                self.report.fail(path, error)
            self._transfers.popleft()

    async def _discard_transfers(self) -> None:
        for _, worker in self._transfers:
            with suppress(Exception):
                await worker.join()
