"""Replaces the `source.path` of Workflows with `source.artifact`."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from .aio_api import AsyncApi
from .aio_objects import list_at, read_unless
from .aio_uploads import upload_and_locate, upload_sender
from .errors import StatusError
from .git_files import commit_of_folder
from .requests import resource_path
from .source import PackedFolder, SourceFolderError, pack_folder, warn_about_left_out

Object = dict[str, Any]


async def upload_sources(
    api: AsyncApi,
    namespace: str,
    objects: Sequence[Object],
    file: str | os.PathLike[str],
    folders: dict[str, PackedFolder],
    run: Object | None = None,
) -> list[Object]:
    """Uploads the folders that `pack_sources` has returned, and returns the objects with the references.

    The Runtimes of the jobs must exist, unless the spec in `run` leaves out the jobs. Raises `SourceFolderError`, or
    `StatusError` with the code 409 if the Runtimes do not share an artifact store.
    """
    for path, folder in folders.items():
        warn_about_left_out(path, folder.left_out)
    results = []
    for each in objects:
        directory = _directory_of(each, file)
        if directory is None:
            results.append(each)
            continue
        runtime = await _choose_runtime(api, namespace, each, _needed_jobs(each, objects, run or {}))
        results.append(await _with_artifact(api, namespace, runtime, each, folders[directory]))
    return results


def _needed_jobs(workflow: Object, objects: Sequence[Object], run: Object) -> list[Object]:
    """Returns the jobs of a Workflow that a run can start. A Workflow that a selected job calls needs all of its jobs."""
    specs = {each["metadata"].get("name"): _mapping(each.get("spec")) for each in objects if each.get("kind") == "Workflow"}
    jobs_of = {name: _mapping(spec.get("jobs")) for name, spec in specs.items()}
    name, top = workflow["metadata"].get("name"), _mapping(run.get("workflowRef")).get("name")
    if "onlyJobs" not in run or top not in jobs_of:
        return [_mapping(job) for job in jobs_of[name].values()]

    needed: dict[tuple[str, str], Object] = {}
    pending = [(str(top), job_id) for job_id in run["onlyJobs"]]
    while pending:
        owner, job_id = key = pending.pop()
        if key in needed:
            continue
        job = needed[key] = _mapping(jobs_of[owner].get(job_id))
        needs = job.get("needs", [])
        pending += [(owner, need) for need in ([needs] if isinstance(needs, str) else needs)]
        pending += [(job["uses"], called) for called in jobs_of.get(job.get("uses"), {})]
    return [job for (owner, _), job in needed.items() if owner == name]


def pack_sources(objects: Sequence[Object], file: str | os.PathLike[str]) -> dict[str, PackedFolder]:
    """Packs each declared folder once, and returns the folders by their paths."""
    folders: dict[str, PackedFolder] = {}
    for each in objects:
        directory = _directory_of(each, file)
        if directory is None or directory in folders:
            continue
        try:
            folders[directory] = replace(pack_folder(directory), commit=commit_of_folder(Path(directory)))
        except SourceFolderError as error:
            raise SourceFolderError(f"spec.source.path of Workflow {each['metadata'].get('name')}: {error}") from error
    return folders


def _mapping(value: object) -> Object:
    return value if isinstance(value, dict) else {}


def _directory_of(definition: Object, file: str | os.PathLike[str]) -> str | None:
    """An invalid declaration is left as it is, so that admission rejects it."""
    source = _mapping(_mapping(definition.get("spec")).get("source"))
    path = source.get("path")
    if definition.get("kind") != "Workflow" or not isinstance(path, str) or path == "":
        return None
    if source.get("artifact") is not None or source.get("git") is not None:
        return None
    return os.path.abspath(Path(file).parent / path)


async def _with_artifact(api: AsyncApi, namespace: str, runtime: str, workflow: Object, folder: PackedFolder) -> Object:
    send = upload_sender(api, namespace, runtime)
    stored = await upload_and_locate(folder.archive, lambda body: send({**body, "purpose": "WorkflowSource"}))
    source = {key: value for key, value in workflow["spec"]["source"].items() if key not in ("path", "commit")}
    if folder.commit is not None:
        source["commit"] = folder.commit
    # The name is fixed, so that a checkout in another directory deploys the same Workflow.
    source["artifact"] = {"name": "source", "type": "Directory", **stored}
    return {**workflow, "spec": {**workflow["spec"], "source": source}}


async def _choose_runtime(api: AsyncApi, namespace: str, workflow: Object, jobs: Sequence[Object]) -> str:
    """A source is one artifact, so all jobs that get it must have the same store."""

    def conflict(problem: str) -> StatusError:
        return StatusError(409, "Conflict", f"cannot upload the source of Workflow {workflow['metadata'].get('name')}: {problem}")

    names = [_written_runtime(job) for job in jobs if _reads_source(job)]
    named: list[Object] = []
    for name in dict.fromkeys(filter(None, names)):
        try:
            runtime = await read_unless(api, 404, resource_path(namespace, "runtimes", name))
        except StatusError as error:
            # Uploading does not require permission to read Runtimes.
            if error.code == 403:
                return name
            raise
        if runtime is None:
            raise conflict(f'Runtime "{name}" does not exist in namespace {namespace}; create it first')
        if "artifactStore" not in runtime["spec"]:
            raise conflict(f'Runtime "{name}" has no artifact store; set spec.artifactStore in the Runtime, or set source: none in its jobs')
        named.append(runtime)
    candidates = named or await _runtimes_with_store(api, namespace)
    if len(set(map(_describe_store, candidates))) == 1:
        # A Runtime that has scaled to zero would have to start a Pod.
        ready = [runtime for runtime in candidates if runtime.get("status", {}).get("readyReplicas")]
        return str((ready or candidates)[0]["metadata"]["name"])
    if not named:
        raise conflict(
            "its artifact store is unknown; in at least one job that uses the source, set runs-on to a Runtime's name without an expression"
        )
    stores = ", ".join(f"{runtime['metadata']['name']}: {_describe_store(runtime)}" for runtime in named)
    raise conflict(
        f"its Runtimes have different artifact stores ({stores}); "
        "give them the same store, or set source: none in the jobs that do not need the files"
    )


def _reads_source(job: Object) -> bool:
    steps = job.get("steps")
    has_only_gates = isinstance(steps, list) and all("suspend" in _mapping(step) for step in steps)
    return job.get("source") != "none" and not has_only_gates


def _written_runtime(job: Object) -> str | None:
    """Returns None if an expression selects the Runtime. The rules are in workflows/compile/runtime-name.ts."""
    container = job.get("container")
    text = _mapping(container).get("image", container) or job.get("runs-on")
    if not isinstance(text, str) or "${{" in text:
        return None
    if container is None and not re.match(r"(ubuntu|macos|windows)-\d", text):
        return text
    image = text.split("@")[0].split("/")[-1]
    return "-".join(re.findall("[a-z0-9]+", image.lower()))[:63]


async def _runtimes_with_store(api: AsyncApi, namespace: str) -> list[Object]:
    """Returns nothing if the Runtimes cannot be listed, as through the gateway."""
    try:
        runtimes = await list_at(api, resource_path(namespace, "runtimes"))
    except StatusError as error:
        if error.code in (403, 404, 405):
            return []
        raise
    return [runtime for runtime in runtimes if "artifactStore" in runtime["spec"]]


def _describe_store(runtime: Object) -> str:
    """Equal strings mean the same location."""
    store = runtime["spec"]["artifactStore"]
    if store["driver"] == "Filesystem":
        return f"claim {store['filesystem']['volumeClaimName']}"
    s3 = store["s3"]
    parts = {"bucket": s3["bucket"], "below": s3.get("prefix", "").strip("/"), "at": s3.get("endpoint", "").rstrip("/")}
    return " ".join(f"{word} {value}" for word, value in parts.items() if value)
