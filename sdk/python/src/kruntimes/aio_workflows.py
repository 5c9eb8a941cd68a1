"""The methods of a cluster that run workflows."""

from __future__ import annotations

import math
import os
import uuid
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import suppress
from time import monotonic
from typing import Any

from .aio_api import AsyncFeature
from .aio_archive import read_workflow_run
from .aio_artifacts import download_ref
from .aio_concurrency import sleep, to_thread, uninterrupted
from .aio_objects import list_all
from .aio_uploads import upload_and_locate, upload_sender
from .aio_workflow_actions import create_once, perform_action, read_object
from .aio_workflow_files import deploy_file, prepare_trial
from .aio_workflow_logs import AsyncWorkflowLog
from .arguments import seconds
from .errors import KruntimesError, WaitTimeoutError
from .models import Gate, WorkflowRunInfo
from .requests import Request, gateway_path, resource_path, stored_artifact
from .source import read_artifact
from .workflows import (
    StepLogLine,
    WorkflowFailedError,
    active_children,
    find_artifact,
    info_of,
    new_workflow_run,
    with_selection,
    without_none,
)

CHILD_POLL_SECONDS = 0.5
"""A gate in a child run does not change the parent, so the children are read at this interval."""

ARCHIVAL_SECONDS = 5
"""How long a deletion waits for the run to leave the cluster."""


class AsyncWorkflowMethods(AsyncFeature):
    async def run_workflow(
        self,
        workflow: str | Mapping[str, Any],
        *,
        inputs: Mapping[str, Any] | None = None,
        parallelism: int | None = None,
        timeout_seconds: float | None = None,
        only_jobs: Sequence[str] | None = None,
        reuse: str | None = None,
        rerun: Sequence[str] = (),
        keep: Sequence[str] = (),
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        key: str | None = None,
        check: bool = False,
    ) -> WorkflowRunInfo:
        """Runs a workflow and waits for it to finish. The other arguments are the same as for `submit_workflow`.

        A run that fails is returned, unless you set `check` to raise `WorkflowFailedError`. Cancelling the call, or
        pressing Ctrl-C, stops the run.
        """
        key = key or uuid.uuid4().hex
        spec = with_selection(workflow, await self._selection(only_jobs, reuse, rerun, keep))
        wanted = new_workflow_run(spec, inputs, parallelism, timeout_seconds, key, name, labels, annotations)
        try:
            run = await self.wait_for_workflow_run((await self._submit_workflow(wanted, name is not None)).name)
        except BaseException as error:
            if not isinstance(error, Exception):
                await uninterrupted(self._abandon_workflow, wanted, name is not None)
            raise
        if check and not run.succeeded:
            raise WorkflowFailedError(run)
        return run

    async def submit_workflow(
        self,
        workflow: str | Mapping[str, Any],
        *,
        inputs: Mapping[str, Any] | None = None,
        parallelism: int | None = None,
        timeout_seconds: float | None = None,
        only_jobs: Sequence[str] | None = None,
        reuse: str | None = None,
        rerun: Sequence[str] = (),
        keep: Sequence[str] = (),
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> WorkflowRunInfo:
        """Starts a workflow, and returns without waiting for it to finish.

        `workflow` is the name of a Workflow, or the spec of a WorkflowRun, such as `{"jobs": ...}`. `parallelism`
        limits the jobs that run at the same time, and `timeout_seconds` limits the whole run. `key` is an idempotency
        key: if you submit a workflow again with the same key, it runs only once. Raises `StatusError` with the code
        404 if the Workflow does not exist.

        `only_jobs` runs only these jobs and the jobs that they need, as a trial. `reuse` is the name of a finished run
        of the same Workflow, or its UID in the archive. The new run takes over its inputs, its scheduled time and the
        results that are still valid, and runs the other jobs with the current code. The jobs in `rerun` run even if
        their results are valid, and the jobs in `keep` are kept even if their code or inputs have changed.
        """
        key = key or uuid.uuid4().hex
        spec = with_selection(workflow, await self._selection(only_jobs, reuse, rerun, keep))
        wanted = new_workflow_run(spec, inputs, parallelism, timeout_seconds, key, name, labels, annotations)
        return await self._submit_workflow(wanted, name is not None)

    async def run_workflow_file(
        self,
        path: str | os.PathLike[str],
        *,
        workflow: str | None = None,
        inputs: Mapping[str, Any] | None = None,
        parallelism: int | None = None,
        timeout_seconds: float | None = None,
        only_jobs: Sequence[str] | None = None,
        reuse: str | None = None,
        rerun: Sequence[str] = (),
        keep: Sequence[str] = (),
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        key: str | None = None,
        check: bool = False,
    ) -> WorkflowRunInfo:
        """Starts a trial like `submit_workflow_file`, and waits for it to finish like `run_workflow`."""
        selection = await self._selection(only_jobs, reuse, rerun, keep)
        spec = await prepare_trial(self._api, path, workflow, inputs, parallelism, timeout_seconds, selection)
        return await self.run_workflow(spec, name=name, labels=labels, annotations=annotations, key=key, check=check)

    async def submit_workflow_file(
        self,
        path: str | os.PathLike[str],
        *,
        workflow: str | None = None,
        inputs: Mapping[str, Any] | None = None,
        parallelism: int | None = None,
        timeout_seconds: float | None = None,
        only_jobs: Sequence[str] | None = None,
        reuse: str | None = None,
        rerun: Sequence[str] = (),
        keep: Sequence[str] = (),
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> WorkflowRunInfo:
        """Starts the workflow in a YAML file as a trial, and returns without waiting for it to finish.

        A trial uploads the source folder and stores no Workflow or Action. The file's other objects are created only if
        they are missing, which requires a kubeconfig. `workflow` defaults to the file's WorkflowRun, or else to the
        Workflow that no other Workflow calls. The other arguments are the same as for `submit_workflow`. Raises
        `WorkflowFileError` if the file cannot be read, or does not have exactly one workflow to run.
        """
        selection = await self._selection(only_jobs, reuse, rerun, keep)
        spec = await prepare_trial(self._api, path, workflow, inputs, parallelism, timeout_seconds, selection)
        return await self.submit_workflow(spec, name=name, labels=labels, annotations=annotations, key=key)

    async def deploy_workflow_file(self, path: str | os.PathLike[str]) -> dict[str, str]:
        """Creates or updates the definitions in a YAML file, and uploads their source folders.

        Suspended schedules stay suspended, and the file's runs are skipped. Returns `created`, `configured`, `unchanged`
        or `skipped` for each object, by `KIND/NAME`. Raises `WorkflowFileError` if the file cannot be read, or has no
        Workflow or Action. Raises `NoClusterError` through the gateway, because deploying requires a kubeconfig.
        """
        return await deploy_file(self._api, path)

    async def upload_artifact(self, path: str | os.PathLike[str], *, runtime: str) -> dict[str, Any]:
        """Uploads a local file or folder to the artifact store of a Runtime. Pass the result as an artifact input within an hour.

        A folder is uploaded without `.git`, `node_modules`, virtual environments, and `.env` and `.secrets` files. Raises `SourceFolderError`
        if a folder is empty, or if the content exceeds 64 MiB, for a folder after compression. Raises `StatusError` with the code 409 if the
        Runtime has no artifact store.
        """
        content, description = await to_thread(read_artifact, path)
        stored = await upload_and_locate(content, upload_sender(self._api, self.namespace, runtime))
        return {**description, **stored}

    async def get_workflow_run(self, name: str) -> WorkflowRunInfo:
        """Returns the current state of a WorkflowRun. A run that has left the cluster is read from the archive."""
        return info_of(await read_workflow_run(self._api, name))

    async def list_workflow_runs(self, *, labels: Mapping[str, str] | None = None) -> list[WorkflowRunInfo]:
        """Lists the WorkflowRuns in the namespace that have all of these labels, oldest first."""
        return [info_of(run) for run in await list_all(self._api, "workflowruns", labels)]

    async def wait_for_workflow_run(self, name: str, *, timeout_seconds: float | None = None) -> WorkflowRunInfo:
        """Waits for a WorkflowRun to finish, successfully or not.

        Raises `WaitTimeoutError` after `timeout_seconds`, and the run continues. Raises `StatusError` with the code
        404 if the run does not exist or is deleted.
        """
        run = await self._workflow_run_when(name, lambda now: now.done, seconds("timeout_seconds", timeout_seconds))
        if not run.done:
            raise WaitTimeoutError(f"WorkflowRun {name} is still {run.phase} after {timeout_seconds} s")
        return run

    async def wait_for_gate(self, name: str, *, timeout_seconds: float | None = None) -> Gate | None:
        """Waits until a gate of a WorkflowRun, or of a Workflow that it calls, is waiting for approval.

        Returns None if the run has finished. Raises `WaitTimeoutError` after `timeout_seconds`.
        """
        timeout = seconds("timeout_seconds", timeout_seconds)
        deadline = math.inf if timeout is None else monotonic() + timeout
        while True:
            left = None if timeout is None else deadline - monotonic()
            run = await self._workflow_run_when(name, lambda now: bool(now.done or now.gates or active_children(now)), left)
            gate = await self._first_gate(run)
            if gate is not None or run.done:
                return gate
            if monotonic() >= deadline:
                raise WaitTimeoutError(f"WorkflowRun {name} has no waiting gate after {timeout_seconds} s")
            await sleep(max(0, min(CHILD_POLL_SECONDS, deadline - monotonic())))

    def workflow_run_logs(self, name: str, *, follow: bool = True) -> AsyncIterator[StepLogLine]:
        """Yields the output of a WorkflowRun's steps, and by default follows it until the run has finished.

        Raises `NoClusterError` through the gateway, because logs require a kubeconfig.
        """
        return AsyncWorkflowLog(self._api).lines(name, follow)

    async def download_workflow_run_artifact(self, name: str, artifact: str, path: str | os.PathLike[str]) -> None:
        """Downloads an artifact to `path`, replacing any existing file.

        If several jobs use the same name, specify the artifact as `JOB/NAME`. The file appears only after its digest
        has been verified. Raises `StatusError` with the code 404 if the run has no such artifact.
        """
        job, artifact, ref = find_artifact(await read_workflow_run(self._api, name), artifact)
        if self._api.uses_api_server:
            request = stored_artifact(self.namespace, "workflowruns", name, job, artifact)
        else:
            request = Request("GET", gateway_path(self.namespace, "workflowruns", name, "artifacts", artifact), {"job": job})
        await download_ref(self._api, ref, request, path)

    async def delete_workflow_run(self, name: str) -> None:
        """Deletes a WorkflowRun, with its steps and artifacts. Running steps are cancelled. An archived copy is kept."""
        run = await self._api.json(Request("DELETE", resource_path(self.namespace, "workflowruns", name)))
        # The name is free again only after the run has been archived.
        deadline = monotonic() + ARCHIVAL_SECONDS
        while run is not None and monotonic() < deadline:
            metadata = run.get("metadata", {})
            if "deletionTimestamp" not in metadata or "kruntimes.io/archive" not in metadata.get("finalizers", ()):
                return
            await sleep(0.05)
            run = await read_object(self._api, "workflowruns", name, 403, 404)

    async def _selection(
        self, only_jobs: Sequence[str] | None, reuse: str | None, rerun: Sequence[str], keep: Sequence[str]
    ) -> dict[str, Any]:
        """Returns the fields of a run's spec that select its jobs. Admission adds the inputs of the reused run."""
        for argument, value in (("only_jobs", only_jobs), ("rerun", rerun), ("keep", keep)):
            if isinstance(value, str):
                raise TypeError(f"{argument} must be a list of job IDs, such as [{value!r}]")
        if reuse is None and (rerun or keep):
            raise TypeError("rerun and keep require reuse; set reuse to the name of an earlier run")

        selection = without_none(onlyJobs=None if only_jobs is None else list(only_jobs))
        if reuse is None:
            return selection
        earlier = (await read_workflow_run(self._api, reuse))["metadata"]
        lists = without_none(rerun=list(rerun) or None, keep=list(keep) or None)
        return {**selection, "reuse": {"name": earlier["name"], "uid": earlier["uid"], **lists}}

    async def _submit_workflow(self, wanted: Mapping[str, Any], is_named: bool) -> WorkflowRunInfo:
        # A run of a Workflow that does not exist would only fail.
        workflow = wanted["spec"].get("workflowRef", {}).get("name")
        if workflow and workflow not in wanted["spec"].get("trial", {}).get("workflows", {}):
            await read_object(self._api, "workflows", workflow)
        return info_of(await create_once(self._api, "workflowruns", wanted, is_named))

    async def _abandon_workflow(self, wanted: Mapping[str, Any], is_named: bool) -> None:
        with suppress(KruntimesError):
            # The interrupted request may still be in flight. Repeating it also proves that the name is this request's.
            run = await self._submit_workflow(wanted, is_named)
            await perform_action(self._api, "Stop", run.name, {"message": "aborted by its creator"}, False, 0)

    async def _workflow_run_when(
        self, name: str, predicate: Callable[[WorkflowRunInfo], bool], timeout: float | None
    ) -> WorkflowRunInfo:
        """Returns the run when it meets the condition, or in its current state after the timeout."""
        # Only the first read uses the archive, so an earlier result is never reported for a run that is deleted while it runs.
        if predicate(first := await self.get_workflow_run(name)):
            return first
        try:
            return info_of(await self._api.wait_for("workflowruns", name, lambda run: predicate(info_of(run)), timeout))
        except TimeoutError:
            return await self.get_workflow_run(name)

    async def _first_gate(self, run: WorkflowRunInfo) -> Gate | None:
        if run.gates:
            return run.gates[0]
        for name in active_children(run):
            # The status names a child before the child is created.
            child = await read_object(self._api, "workflowruns", name, 404)
            gate = None if child is None else await self._first_gate(info_of(child))
            if gate is not None:
                return gate
        return None
