"""The methods of a cluster that run one program for each of many items."""

from __future__ import annotations

import base64
import os
import uuid
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import aclosing, suppress
from typing import Any

from .aio_api import AsyncFeature
from .aio_archive import archived_instead
from .aio_concurrency import to_thread, uninterrupted
from .aio_objects import list_all, read_unless
from .aio_uploads import upload, upload_sender
from .aio_workflow_actions import create_once
from .arguments import duration_of, seconds
from .batch_files import BatchFilesError, InputFiles, LocalFiles, OutputFolder
from .batches import MAP_TTL_SECONDS, MAX_INLINE_BYTES, BatchStoppedError, info_of, json_lines, merged, new_batch, results_in, segments_of, with_output_error
from .code import read_code
from .errors import KruntimesError, StatusError, WaitTimeoutError
from .models import BatchInfo, ItemResult
from .requests import Request, json_request, resource_path
from .settings import Amounts, Variables, env_of, with_resources
from .source import PackedFolder, async_source_of

Object = dict[str, Any]


class AsyncBatchMethods(AsyncFeature):
    async def map(
        self,
        items: Iterable[Any] | int | LocalFiles,
        *,
        args: Sequence[str] = (),
        script: str | None = None,
        code: str | os.PathLike[str] | None = None,
        handler: str | None = None,
        runtime: str | None = None,
        env: Mapping[str, str] | Variables | None = None,
        parallelism: int | None = None,
        item_timeout_seconds: float | None = None,
        backoff_limit_per_index: int | None = None,
        max_failed_indexes: int | None = None,
        requests: Amounts | None = None,
        limits: Amounts | None = None,
        spec: Mapping[str, Any] | None = None,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        key: str | None = None,
        ordered: bool = True,
        output_dir: str | os.PathLike[str] | None = None,
    ) -> AsyncGenerator[ItemResult, None]:
        """Runs a program for each item, and yields one result for each. The arguments are the same as for `submit_batch`.

        An item that fails does not raise an error: its result has an `error`. Results arrive in the order of the items,
        or as they finish if `ordered` is false. If you close the iterator early, the Batch is cancelled. It is deleted an
        hour after it ends, unless `spec` sets `ttlSecondsAfterFinished`.

        With `output_dir`, the files that an item creates or changes are saved in that directory before its result is yielded.
        The files of a failed item are saved in `.kruntimes/failed-item-INDEX` there.
        If two items write different files with one path, `BatchFilesError` is raised after the last result.

        Raises `BatchStoppedError` after the last result if some items did not run, and `StatusError` with the code 409
        if the Runtime has no artifact store.
        """
        settings = _settings(args, env, parallelism, item_timeout_seconds, backoff_limit_per_index, max_failed_indexes)
        whole = merged(settings, {"ttlSecondsAfterFinished": MAP_TTL_SECONDS, **with_resources(spec, requests, limits)})
        folder = None if output_dir is None else OutputFolder(output_dir)
        completed, annotations = await self._batch_spec(items, whole, script, code, handler, runtime, True, output_dir)
        if completed is None:
            return
        wanted = new_batch(completed, key or uuid.uuid4().hex, name, labels, annotations)
        batch = await create_once(self._api, "batches", wanted, name is not None)
        name, is_complete = batch["metadata"]["name"], False
        try:
            async with aclosing(self._batch_pages(batch, {"order": "index" if ordered else "finished"}, True, folder)) as pages:
                async for page in pages:
                    for result in page:
                        yield result
            is_complete = True
        finally:
            if not is_complete:
                await uninterrupted(self._abandon_batch, name)
        if folder:
            folder.check()
        ended = await self.get_batch(name)
        if ended.succeeded + ended.failed < ended.completions:
            raise BatchStoppedError(ended)

    async def submit_batch(
        self,
        items: Iterable[Any] | int | LocalFiles,
        *,
        args: Sequence[str] = (),
        script: str | None = None,
        code: str | os.PathLike[str] | None = None,
        handler: str | None = None,
        runtime: str | None = None,
        env: Mapping[str, str] | Variables | None = None,
        parallelism: int | None = None,
        item_timeout_seconds: float | None = None,
        backoff_limit_per_index: int | None = None,
        max_failed_indexes: int | None = None,
        requests: Amounts | None = None,
        limits: Amounts | None = None,
        spec: Mapping[str, Any] | None = None,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> BatchInfo:
        """Submits a Batch, and returns without waiting for it.

        `items` are JSON values, `LocalFiles`, or a number to use the indexes from 0 up to that number. The program is a
        command in `args`, a `script` with its `args`, or a `handler` in the file, folder or Git repository `code`, as for
        `deploy_function`. `{}` in an argument is replaced with the item. Without `{}`, the item is appended. `runtime`
        defaults to `bash`, or to the Runtime for the language of the handler.

        `parallelism` limits the items that run at the same time. A failed item is retried `backoff_limit_per_index` times,
        and the Batch stops when more than `max_failed_indexes` items have failed. `spec` sets any other field of the
        Batch's spec, and `key` is an idempotency key. `env`, `requests` and `limits` are the same as for `submit_task`.
        """
        settings = _settings(args, env, parallelism, item_timeout_seconds, backoff_limit_per_index, max_failed_indexes)
        whole = merged(settings, with_resources(spec, requests, limits))
        completed, annotations = await self._batch_spec(items, whole, script, code, handler, runtime, False)
        wanted = new_batch(completed or {}, key or uuid.uuid4().hex, name, labels, annotations)
        return info_of(await create_once(self._api, "batches", wanted, name is not None))

    async def get_batch(self, name: str) -> BatchInfo:
        """Returns the current state of a Batch."""
        return info_of(await self._read_batch(name))

    async def list_batches(self, *, labels: Mapping[str, str] | None = None) -> list[BatchInfo]:
        """Lists the Batches that have all these labels, oldest first."""
        return [info_of(batch) for batch in await list_all(self._api, "batches", labels)]

    async def wait_for_batch(self, name: str, *, timeout_seconds: float | None = None) -> BatchInfo:
        """Waits for a Batch to end, successfully or not. Raises `WaitTimeoutError` after `timeout_seconds`."""
        timeout = seconds("timeout_seconds", timeout_seconds)
        with suppress(TimeoutError):
            return info_of(await self._api.wait_for("batches", name, lambda batch: info_of(batch).done, timeout))
        batch = await self.get_batch(name)
        if batch.done:
            return batch
        raise WaitTimeoutError(f"Batch {name} is still {batch.phase} after {timeout_seconds} s")

    async def batch_results(
        self,
        name: str,
        *,
        ordered: bool = True,
        indexes: int | str | None = None,
        failed: bool = False,
        follow: bool = True,
        output_dir: str | os.PathLike[str] | None = None,
    ) -> AsyncGenerator[ItemResult, None]:
        """Yields the results of a Batch, and by default follows them until the Batch ends. Items that never ran are skipped.

        `indexes` selects one item or ranges such as `"0-4,7"`, and `failed` selects only the items that failed. `output_dir`
        saves the items' files as in `map`. It requires a Batch with `LocalFiles`, or with `keepFiles` in its spec.
        """
        query = {"order": "index" if ordered else "finished", "failed": "true" if failed else "false"}
        if indexes is not None:
            query["indexes"] = str(indexes)
        batch = await self._read_batch(name)
        if output_dir is not None and not batch["spec"].get("keepFiles"):
            raise BatchFilesError(f"Batch {name} does not keep the files of its items, because spec.keepFiles is not set")
        folder = None if output_dir is None else OutputFolder(output_dir)
        # The archive cannot be watched.
        async with aclosing(self._batch_pages(batch, query, follow and batch.get("kind") != "ArchivedBatch", folder)) as pages:
            async for page in pages:
                for result in page:
                    yield result
        if folder:
            folder.check()

    async def suspend_batch(self, name: str) -> BatchInfo:
        """Stops handing out items. The chunks of items that are running finish first."""
        return await self._change_batch(name, {"suspend": True})

    async def resume_batch(self, name: str) -> BatchInfo:
        """Resumes a suspended Batch."""
        return await self._change_batch(name, {"suspend": False})

    async def cancel_batch(self, name: str) -> BatchInfo:
        """Requests cancellation of a Batch, without waiting for it to stop. The recorded results are kept."""
        return await self._change_batch(name, {"cancel": True})

    async def retry_batch(self, name: str) -> BatchInfo:
        """Runs the failed and unfinished items of a Batch again, without waiting for them.

        Raises `StatusError` with the code 409 unless the Batch has failed or was cancelled.
        """
        batch = await self._read_batch(name)
        if run := batch["metadata"].get("labels", {}).get("workflows.kruntimes.io/workflow-run"):
            raise StatusError(409, "Conflict", f"Batch {name} is a job of WorkflowRun {run}; retry the WorkflowRun instead")
        status = batch.get("status", {})
        phase = status.get("phase", "Pending")
        if phase not in ("Failed", "Cancelled"):
            raise StatusError(409, "Conflict", f"Batch {name} is {phase}; only a Batch that has failed or was cancelled can be retried")
        return await self._change_batch(name, {"attempts": status["attempt"] + 1, "cancel": False, "suspend": False})

    async def delete_batch(self, name: str) -> None:
        """Deletes a Batch with its results. Running items are killed."""
        await self._api.json(Request("DELETE", resource_path(self.namespace, "batches", name)))

    async def _read_batch(self, name: str) -> Object:
        try:
            return dict(await self._api.json(Request("GET", resource_path(self.namespace, "batches", name))))
        except StatusError as error:
            return dict(await archived_instead(self._api, name, error, "batches"))

    async def _change_batch(self, name: str, spec: Object) -> BatchInfo:
        return info_of(await self._api.json(json_request("PATCH", resource_path(self.namespace, "batches", name), {"spec": spec})))

    async def _abandon_batch(self, name: str) -> None:
        with suppress(KruntimesError):
            await self._api.json_once(json_request("PATCH", resource_path(self.namespace, "batches", name), {"spec": {"cancel": True}}))

    async def _batch_spec(
        self,
        items: Iterable[Any] | int | LocalFiles,
        spec: Object,
        script: str | None,
        code: str | os.PathLike[str] | None,
        handler: str | None,
        runtime: str | None,
        needs_results: bool,
        output_dir: str | os.PathLike[str] | None = None,
    ) -> tuple[Object | None, dict[str, str]]:
        """Uploads what does not fit into the spec, and returns the spec and the annotations. The spec is None if there is nothing to run."""
        if script is not None and code is not None:
            raise TypeError("set only one of script and code")
        lines, files = None, None
        if isinstance(items, LocalFiles):
            files = await to_thread(InputFiles, items, output_dir)
            count = len(files.paths)
        elif isinstance(items, int):
            count = items
        else:
            lines, count = await to_thread(json_lines, items)
        if files or output_dir is not None:
            spec = merged({"keepFiles": True}, spec) if output_dir is not None else {"keepFiles": True, **spec}
        if needs_results and count == 0:
            return None, {}
        found = None if code is None else await to_thread(read_code, code, handler or "handle", runtime, None, None)
        chosen = found.runtime if found else runtime or spec.get("runtime", "bash")
        pool = await read_unless(self._api, 403, resource_path(self.namespace, "runtimes", chosen))
        if needs_results and pool is not None and "artifactStore" not in pool["spec"]:
            message = f'Runtime "{chosen}" has no artifact store, so it cannot keep results; set its spec.artifactStore, or use submit_batch'
            raise StatusError(409, "Conflict", message)
        send = upload_sender(self._api, self.namespace, chosen)
        source = found.source if found else None if script is None else {"inline": script}
        fields = {
            "runtime": chosen,
            "source": await async_source_of(source, send) if isinstance(source, PackedFolder) else source,
            "handler": found.handler if found else handler,
            "completions": count,
            "items": None if lines is None else {"format": "JSON", **await _stored(lines, send)},
        }
        if files:
            fields["items"] = await _stored_files(files, send)
        return merged(fields, spec), files.annotations if files else {}

    async def _batch_pages(
        self, batch: Object, query: dict[str, str], follow: bool, folder: OutputFolder | None
    ) -> AsyncGenerator[Iterable[ItemResult], None]:
        segments = ""
        async with aclosing(self._api.watch("batches", batch["metadata"]["name"], None, batch)) as versions:
            async for current in versions:
                if follow and segments_of(current) == segments and not info_of(current).done:
                    continue
                segments = segments_of(current)
                while True:
                    page = await self._batch_page(batch, query)
                    results = results_in(page.pop("results"))
                    yield map(with_output_error, await self._save_files(batch, list(results), folder) if folder else results)
                    query = {**query, "cursor": page["cursor"]}
                    if not page["more"]:
                        break
                if page["done"] or not follow:
                    return

    async def _save_files(self, batch: Object, results: list[ItemResult], folder: OutputFolder) -> list[ItemResult]:
        steps = folder.save(results, batch["metadata"].get("annotations", {}))
        while key := await to_thread(next, steps, ""):
            folder.add_page(key, base64.b64decode((await self._batch_page(batch, {"files": key}))["data"]))
        return results

    async def _batch_page(self, batch: Object, query: Mapping[str, str]) -> Object:
        path = resource_path(self.namespace, "batches", batch["metadata"]["name"], "results", group="results.kruntimes.io/v1alpha1")
        return dict(await self._api.json(Request("GET", path, query)))


async def _stored(lines: bytearray, send: Callable[[Object], Awaitable[Object]]) -> Object:
    if len(lines) <= MAX_INLINE_BYTES:
        return {"inline": lines.decode()}
    return await upload(lines, send)


async def _stored_files(files: InputFiles, send: Callable[[Object], Awaitable[Object]]) -> Object:
    pieces, contents = files.pieces(), []
    while piece := await to_thread(next, pieces, bytearray()):
        contents.append((await upload(piece, send))["upload"])
    return {"format": "Files", **await _stored(files.lines, send), **({"contents": contents} if contents else {})}


def _settings(
    args: Sequence[str],
    env: Variables | None,
    parallelism: int | None,
    item_timeout_seconds: float | None,
    backoff_limit_per_index: int | None,
    max_failed_indexes: int | None,
) -> Object:
    if isinstance(args, str):
        raise TypeError(f"args is {args!r}, but it must be a list of strings")
    return {
        "args": list(args) or None,
        "env": env_of(env) or None,
        "parallelism": parallelism,
        "itemTimeout": duration_of("item_timeout_seconds", item_timeout_seconds),
        "backoffLimitPerIndex": backoff_limit_per_index,
        "maxFailedIndexes": max_failed_indexes,
    }
