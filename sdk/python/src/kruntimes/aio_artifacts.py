"""Downloads artifacts."""

from __future__ import annotations

import hashlib
import os
import uuid
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any, BinaryIO

from . import requests
from .aio_api import AsyncApi, AsyncFeature
from .aio_runs import get_run
from .aio_transport import IDLE_TIMEOUT
from .errors import ARTIFACT_NOT_READABLE, ArtifactDamagedError, ArtifactNotReadableError, NoAgentError, StatusError, TransportError
from .folders import open_replacement
from .requests import Request, resource_path

Path = str | os.PathLike[str]


class AsyncArtifactMethods(AsyncFeature):
    async def download_task_artifact(self, name: str, artifact: str, path: str | os.PathLike[str]) -> None:
        """Downloads an artifact of a task or session to `path`, replacing any existing file.

        The file appears only after its digest has been verified. Raises `StatusError` with the code 404 if there is no such
        artifact, and `ArtifactDamagedError` if the digest does not match.
        """
        await download_artifact(self._api, name, artifact, path)


async def download_artifact(api: AsyncApi, task: str, artifact: str, path: Path) -> None:
    if not api.uses_api_server:
        with _replacing(path) as file:
            expected = await _receive(api, requests.artifact(api.namespace, task, artifact), file)
            if expected is None:
                stored = await get_run(api, "task", task)
                expected = next((one.digest for one in stored.artifacts if one.name == artifact), None)
            return file.verify(artifact, expected)
    run = await api.json(Request("GET", resource_path(api.namespace, "runs", task)))
    refs = {ref["name"]: ref for ref in run.get("status", {}).get("artifactRefs", [])}
    if artifact not in refs:
        raise StatusError(404, "NotFound", f"task {task} has no artifact {artifact}; available artifacts: {', '.join(refs) or 'none'}")
    await download_ref(api, refs[artifact], requests.stored_artifact(api.namespace, "runs", task, artifact), path)


async def download_ref(api: AsyncApi, ref: Mapping[str, Any], request: Request, path: Path) -> None:
    # A Retry can replace an artifact while it is being downloaded.
    headers = {"if-match": f'"{ref["digest"]}"'} if request.is_for_api_server else {}
    with _replacing(path) as file:
        await _receive(api, replace(request, headers=headers), file)
        file.verify(ref["name"], ref["digest"])


class _Download:
    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self.restart()

    def restart(self) -> None:
        self._file.seek(0)
        self._file.truncate()
        self._hash, self.size = hashlib.sha256(), 0

    def write(self, chunk: bytes) -> None:
        self._file.write(chunk)
        self._hash.update(chunk)
        self.size += len(chunk)

    def verify(self, artifact: str, digest: str | None) -> None:
        if f"sha256:{self._hash.hexdigest()}" != digest:
            raise ArtifactDamagedError(f"artifact {artifact} does not match its digest; download it again")


@contextmanager
def _replacing(path: Path) -> Iterator[_Download]:
    partial = f"{os.fspath(path)}.{uuid.uuid4().hex[:8]}.part"
    try:
        with open_replacement(partial, path) as file:
            yield _Download(file)
        os.replace(partial, path)
    finally:
        with suppress(FileNotFoundError):
            os.remove(partial)


async def _receive(api: AsyncApi, request: Request, file: _Download) -> str | None:
    """Resumes after a broken connection, and returns the digest that the server announced."""
    digest: str | None = None
    furthest = 0

    async def attempt(request: Request) -> bool:
        """Returns whether the download is complete. Progress is not a failure, so the retry timeout does not limit the size."""
        nonlocal digest, furthest
        furthest = max(furthest, file.size)
        if file.size > 0:
            request = replace(request, headers={**request.headers, "range": f"bytes={file.size}-"})
        try:
            async with api.stream(request, timeout=IDLE_TIMEOUT) as response:
                if response.status_code != 206:
                    file.restart()
                digest = requests.digest_in_etag(response)
                async for chunk in response.aiter_bytes():
                    file.write(chunk)
                return True
        except StatusError as error:
            if error.reason == ARTIFACT_NOT_READABLE:
                raise ArtifactNotReadableError(str(error)) from error
            raise
        except TransportError:
            if file.size <= furthest:
                raise
            return False

    is_complete = False
    try:
        while not is_complete:
            is_complete = await api.retry(attempt, request)
    except NoAgentError as error:
        raise ArtifactNotReadableError(str(error)) from error
    return digest
