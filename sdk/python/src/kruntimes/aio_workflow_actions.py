"""The methods of a cluster that act on a WorkflowRun. Each creates a WorkflowAction with the caller's identity."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from typing import Any

from .aio_api import AsyncApi, AsyncFeature
from .aio_archive import read_workflow_run
from .arguments import seconds
from .errors import StatusError
from .models import ActionResult
from .requests import Request, json_request, resource_path
from .runs import DIGEST
from .workflows import (
    ActionError,
    action_metadata,
    gate_selector,
    info_of,
    job_selector,
    new_object,
    rejection_of,
    retry_selection,
    without_none,
)


class AsyncWorkflowActionMethods(AsyncFeature):
    async def suspend_workflow_run(self, name: str, *, wait: bool = True, timeout_seconds: float = 30) -> ActionResult:
        """Suspends a WorkflowRun. Running steps continue, but no new steps start.

        Like every action, this method waits up to `timeout_seconds` until the action is applied, and raises
        `ActionError` if the action is not possible in the run's current state. With `wait=False`, you need only
        permission to create WorkflowActions.
        """
        return await perform_action(self._api, "Suspend", name, None, wait, timeout_seconds)

    async def resume_workflow_run(
        self,
        name: str,
        *,
        gate: str | None = None,
        node_field_selector: str | None = None,
        outputs: Mapping[str, str] | None = None,
        keep_gates: bool = False,
        message: str | None = None,
        wait: bool = True,
        timeout_seconds: float = 30,
    ) -> ActionResult:
        """Resumes a suspended WorkflowRun and approves its waiting gates.

        To approve only some gates, set `gate` to `JOB/STEP`, or `node_field_selector` to a selector such as
        `job=deploy`. `outputs` sets the outputs of the selected gates. `keep_gates` only ends the run's suspension,
        and approves no gate. `message` is a comment, which the run keeps in its history.
        Raises `ActionError` if nothing is waiting, or if an output is missing or invalid.
        """
        selector = gate_selector(gate, node_field_selector)
        values = None if outputs is None else dict(outputs)
        resume = without_none(nodeFieldSelector=selector, outputParameters=values, message=message)
        resume |= without_none(requests=[] if keep_gates else None)
        return await perform_action(self._api, "Resume", name, resume, wait, timeout_seconds)

    async def stop_workflow_run(
        self,
        name: str,
        *,
        gate: str | None = None,
        node_field_selector: str | None = None,
        message: str | None = None,
        wait: bool = True,
        timeout_seconds: float = 30,
    ) -> ActionResult:
        """Stops a WorkflowRun. Running steps are cancelled, but cleanup jobs still run.

        With `gate` or `node_field_selector`, it rejects the selected gates instead of stopping the whole run.
        `message` is the reason for stopping. Raises `ActionError` if the run has finished, or if no selected gate
        is waiting.
        """
        stop = without_none(nodeFieldSelector=gate_selector(gate, node_field_selector), message=message)
        return await perform_action(self._api, "Stop", name, stop, wait, timeout_seconds)

    async def terminate_workflow_run(self, name: str, *, wait: bool = True, timeout_seconds: float = 30) -> ActionResult:
        """Terminates a WorkflowRun. All running steps are cancelled, and cleanup jobs do not run.

        Raises `ActionError` if the run has finished.
        """
        return await perform_action(self._api, "Terminate", name, None, wait, timeout_seconds)

    async def retry_workflow_run(
        self,
        name: str,
        *,
        job: str | None = None,
        all_jobs: bool = False,
        node_field_selector: str | None = None,
        restart_successful: bool = False,
        failed_items: bool = False,
        from_failed_step: bool = False,
        ignore_cleanup: bool = False,
        ignore_continuation: bool = False,
        inputs: Mapping[str, Any] | None = None,
        wait: bool = True,
        timeout_seconds: float = 30,
    ) -> ActionResult:
        """Reruns the jobs of a finished WorkflowRun that failed, were stopped or never ran, and their dependents.

        `job` reruns one job or matrix instance even if it succeeded, and `all_jobs` reruns every job.
        `node_field_selector` retries only the matching jobs, and `restart_successful` includes those that
        succeeded. `failed_items` runs only the failed and unfinished items of jobs with `batch`.
        `from_failed_step` continues each failed job from its failed step, with its existing files. With it,
        `job` keeps the instances that succeeded. `ignore_cleanup` keeps finished work even if a cleanup step or job
        has run after it. `ignore_continuation` retries the run even if a later run has reused it.
        `inputs` changes the values of inputs. Raises `ActionError` if the run has not finished, or if
        there is nothing to retry.
        """
        retry = retry_selection(job, all_jobs, node_field_selector, restart_successful, from_failed_step)
        retry |= without_none(failedItems=failed_items or None, fromFailedStep=from_failed_step or None)
        retry |= without_none(ignoreCleanup=ignore_cleanup or None, ignoreContinuation=ignore_continuation or None)
        retry |= without_none(inputs=None if inputs is None else dict(inputs))
        return await perform_action(self._api, "Retry", name, retry, wait, timeout_seconds)

    async def skip_workflow_job(
        self,
        name: str,
        job: str,
        *,
        outputs: Mapping[str, str] | None = None,
        message: str | None = None,
        ignore_cleanup: bool = False,
        ignore_continuation: bool = False,
        wait: bool = True,
        timeout_seconds: float = 30,
    ) -> ActionResult:
        """Continues a finished WorkflowRun after a failed job or matrix instance, without running that job again.

        `outputs` sets the job's outputs. Every declared output is required, except for a matrix instance such as
        `test.2`. `message` is the reason for skipping. `ignore_cleanup` and `ignore_continuation` have the same
        meaning as in `retry_workflow_run`. You need permission to create WorkflowRuns. Raises `ActionError`
        if the job has not failed, if it has a gate that was not approved, or if an output is missing or invalid.
        """
        supplied = None if outputs is None else dict(outputs)
        skip = without_none(nodeFieldSelector=job_selector(job), outputParameters=supplied, message=message)
        skip |= without_none(ignoreCleanup=ignore_cleanup or None, ignoreContinuation=ignore_continuation or None)
        return await perform_action(self._api, "Skip", name, skip, wait, timeout_seconds)


async def perform_action(
    api: AsyncApi, verb: str, name: str, parameters: dict[str, Any] | None, wait: bool, timeout_seconds: float
) -> ActionResult:
    timeout = seconds("timeout_seconds", timeout_seconds)
    try:
        run = await read_workflow_run(api, name)
        name = run["metadata"]["name"]
    except StatusError as error:
        if error.code == 404:
            raise ActionError("NotFound", f'WorkflowRun "{name}" not found in namespace {api.namespace}') from error
        if error.code != 403:
            raise
        run = None
    # The UID pins the target, so that a later run with the same name is not affected.
    target = without_none(name=name, uid=run and run["metadata"]["uid"])
    spec = {"workflowRef": target, "action": verb, **({verb.lower(): parameters} if parameters else {})}
    labels, annotations = action_metadata(name, await _user_of(api))
    wanted = new_object("WorkflowAction", f"{name}-{verb.lower()}", spec, uuid.uuid4().hex, None, labels, annotations)
    action = (await create_once(api, "workflowactions", wanted, False))["metadata"]["name"]
    if not wait:
        return ActionResult(action=action)
    processed = await _processed(api, action, timeout)
    if processed["status"]["phase"] == "Failed":
        raise rejection_of(processed)
    # Retrying an archived run creates a new object.
    result = processed["status"].get("resultingWorkflow", target)
    run = await read_object(api, "workflowruns", result["name"], 403, 404)
    if run and result.get("uid") not in (None, run["metadata"]["uid"]):
        run = None
    return ActionResult(action=action, message=processed["status"].get("message"), run=run and info_of(run))


async def _processed(api: AsyncApi, action: str, timeout: float | None) -> dict[str, Any]:
    try:
        return await api.wait_for(
            "workflowactions", action, lambda now: now.get("status", {}).get("phase") in ("Succeeded", "Failed"), timeout
        )
    except TimeoutError:
        message = f"WorkflowAction {action} was accepted but not processed within {timeout} s; it may still take effect"
        raise ActionError("DeadlineExceeded", message, action) from None
    except StatusError as error:
        if error.code == 404:
            raise ActionError("NotFound", f"WorkflowAction {action} was deleted before it was processed", action) from error
        if error.code == 403:
            message = f"WorkflowAction {action} was created, but you do not have permission to read its result"
            raise ActionError("PermissionDenied", message, action) from error
        raise


async def _user_of(api: AsyncApi) -> str | None:
    """Returns None if the cluster does not report the caller's name."""
    review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
    try:
        found = await api.json(json_request("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", review))
    except StatusError:
        return None
    user: str | None = found.get("status", {}).get("userInfo", {}).get("username")
    return user


async def read_object(api: AsyncApi, plural: str, name: str, *codes: int) -> Any:
    """Returns an object, or None if the request fails with one of these status codes."""
    try:
        return await api.json(Request("GET", resource_path(api.namespace, plural, name)))
    except StatusError as error:
        if error.code not in codes:
            raise
        return None


async def create_once(api: AsyncApi, plural: str, wanted: Mapping[str, Any], is_named: bool) -> Any:
    """Creates an object, or finds the object that an earlier request with the same key has created."""
    name, digest = wanted["metadata"]["name"], wanted["metadata"]["annotations"][DIGEST]
    try:
        path = resource_path(api.namespace, plural)
        return await api.json(json_request("POST", path, wanted, params={"fieldValidation": "Strict"}))
    except StatusError as error:
        # The API server checks the quota before the name, and the earlier request may have used up the quota.
        if error.reason != "AlreadyExists" and "exceeded quota" not in str(error):
            raise
        found = await read_object(api, plural, name, 404)
        if found is not None and found["metadata"].get("annotations", {}).get(DIGEST) == digest:
            return found
        if found is None or is_named:
            raise
    message = f"the key was already used for a different request, which created {wanted['kind']} {name}"
    raise StatusError(409, "Conflict", f"{message}; use a new key for each request")
