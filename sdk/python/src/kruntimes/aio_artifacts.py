"""Downloads artifacts."""

from __future__ import annotations

import hashlib
import os
import uuid

from . import requests
from .aio_api import AsyncApi, AsyncFeature
from .aio_runs import get_run
from .aio_transport import IDLE_TIMEOUT
from .errors import KruntimesError


class AsyncArtifactMethods(AsyncFeature):
    async def download(self, task: str, artifact: str, path: str | os.PathLike[str]) -> None:
        """Downloads an artifact of a task to `path`.

        The file appears only after the download is complete and its digest has been verified.
        """
        await download_artifact(self._api, task, artifact, path)


async def download_artifact(api: AsyncApi, task: str, artifact: str, path: str | os.PathLike[str]) -> None:
    target = os.fspath(path)
    partial = f"{target}.{uuid.uuid4().hex[:8]}.part"

    async def receive(request: requests.Request) -> tuple[str, str | None]:
        async with api.stream(request, timeout=IDLE_TIMEOUT) as answer:
            digest = hashlib.sha256()
            with open(partial, "wb") as file:
                async for chunk in answer.aiter_bytes():
                    file.write(chunk)
                    digest.update(chunk)
            return f"sha256:{digest.hexdigest()}", requests.digest_in_etag(answer)

    try:
        received, expected = await api.retry(receive, requests.artifact(api.namespace, task, artifact))
        if expected is None:
            stored = await get_run(api, "task", task)
            expected = next((one.digest for one in stored.artifacts if one.name == artifact), None)
        if received != expected:
            raise KruntimesError(f"artifact {artifact} does not match its digest; download it again")
        os.replace(partial, target)
    finally:
        if os.path.exists(partial):
            os.remove(partial)
