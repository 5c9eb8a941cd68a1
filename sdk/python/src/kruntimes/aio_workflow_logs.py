"""Reads the output of a WorkflowRun's steps. It polls, so that any number of steps needs one connection and no threads."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from typing import Any

from . import requests
from .aio_api import AsyncApi
from .aio_archive import archive_path, archived_instead, read_workflow_run
from .aio_concurrency import sleep
from .aio_logs import require_logs
from .aio_objects import list_all
from .errors import NoAgentError, StatusError, TransportError
from .job_attempts import Caller, Job, Position, moved_attempts, with_former_instances
from .requests import Request, resource_path
from .workflows import ENDED, LABELS, StepLogLine, is_from_archive, jobs_of

POLL_SECONDS = 0.5


@dataclass(frozen=True)
class _Step:
    run: str
    position: Position
    has_ended: bool
    may_not_exist: bool = False
    """The status names a Run before the Run is created."""
    origin: str | None = None
    """The earlier WorkflowRun that owns the Run, if its job was adopted."""
    is_lost: bool = False
    """`run` is an adopted called run that no longer exists."""
    is_queued: bool = False
    """The Run is waiting for a slot on a Pod."""


class AsyncWorkflowLog:
    def __init__(self, api: AsyncApi) -> None:
        self._api = api
        self._from_archive = False
        self._awaits_agent = True
        self._cursors: dict[str, str] = {}
        self._complete: set[str] = set()
        self._children: dict[tuple[Any, ...], list[dict[str, Any]]] = {}

    async def lines(self, name: str, follow: bool) -> AsyncIterator[StepLogLine]:
        require_logs(self._api)
        run = await read_workflow_run(self._api, name)
        self._from_archive = is_from_archive(run)
        while True:
            is_last = not follow or run.get("status", {}).get("phase") in ENDED
            for step in await self._steps_of(run):
                # Most jobs of a wide matrix are queued, and each would cost a request in every poll.
                if step.run not in self._complete and (is_last or not step.is_queued):
                    async for line in self._new_lines(step, is_last):
                        yield line
            if is_last:
                if "jobDetails" in run.get("status", {}):
                    message = "the output is incomplete, because only a summary of the jobs could be read"
                    yield StepLogLine(stream="system", message=message)
                return
            await sleep(POLL_SECONDS)
            try:
                run = await self._get(name)
            except StatusError as error:
                # The run may have finished and left the cluster since the last poll.
                run = await archived_instead(self._api, run["metadata"]["uid"], error)
                self._from_archive = True

    async def _get(self, name: str) -> Any:
        if self._from_archive:
            return await self._api.json(Request("GET", archive_path(self._api, name)))
        return await self._api.json(Request("GET", resource_path(self._api.namespace, "workflowruns", name)))

    async def _page(self, request: Request, is_last: bool) -> Any:
        """Waits for an agent to start, unless a later poll repeats the request anyway."""
        try:
            return await self._api.json_once(request)
        except NoAgentError:
            if not is_last or not self._awaits_agent:
                raise
        try:
            return await self._api.json(request)
        except NoAgentError:
            # Every further step would wait just as long.
            self._awaits_agent = False
            raise

    async def _new_lines(self, step: _Step, is_last: bool) -> AsyncIterator[StepLogLine]:
        if step.is_lost:
            self._complete.add(step.run)
            yield _lost_log(step)
            return
        try:
            while True:
                request = requests.logs(self._api.namespace, step.run, False, self._cursors.get(step.run, "start"))
                page = await self._page(request, is_last)
                for line in filter(None, map(requests.log_line, page["items"])):
                    yield StepLogLine(**vars(line), step=step.position.path)
                self._cursors[step.run] = page["cursor"]
                if not page["items"] or page.get("complete"):
                    break
        except TransportError:
            if is_last:
                raise
            return
        except StatusError as error:
            if step.origin and not step.may_not_exist and error.code == 404:
                self._complete.add(step.run)
                yield _lost_log(step)
                return
            if (not is_last and error.code != 403) or (step.may_not_exist and error.code == 404):
                return
            # The logs of the other steps are still worth reading.
            self._complete.add(step.run)
            yield StepLogLine(stream="system", message=f"the output cannot be read: {error}", step=step.position.path)
        if step.has_ended:
            self._complete.add(step.run)

    async def _steps_of(self, run: Mapping[str, Any], caller: Caller | None = None, adopted_from: str | None = None) -> list[_Step]:
        """Returns the steps that have started, ordered by job, then attempt, then step."""
        steps: list[_Step] = []
        jobs = with_former_instances(jobs_of(run))
        moved = moved_attempts(jobs)
        for name, status in jobs.items():
            job = Job(name, status, caller)
            origin = adopted_from or status.get("origin", {}).get("name")
            found = await self._earlier_steps(run, job, moved) + await self._current_steps(job, origin)
            # The steps of a continued call were found job by job, across the attempts of the caller.
            steps += sorted(found, key=lambda step: step.position.attempt)
        return steps

    async def _earlier_steps(self, run: Mapping[str, Any], job: Job, moved: Mapping[tuple[str, int], str]) -> list[_Step]:
        steps: list[_Step] = []
        for child in await self._children_of(run) if job.attempt > 1 else []:
            name, labels = child["metadata"]["name"], child["metadata"]["labels"]
            attempt, labelled_job = _attempt_of(child), labels.get(f"{LABELS}/job")
            if moved.get((labelled_job, attempt), labelled_job) != job.name or attempt >= job.attempt:
                continue
            if child["kind"] == "Run":
                steps.append(_Step(name, job.position(attempt).of_step(labels.get(f"{LABELS}/step", name)), True))
            elif name != job.status.get("workflowRunName"):
                steps += await self._steps_of(child, Caller(job, attempt, child))
        return steps

    async def _current_steps(self, job: Job, origin: str | None) -> list[_Step]:
        position = job.position(job.attempt)
        if "workflowRunName" not in job.status:
            return [
                _Step(
                    one["runName"],
                    position.of_step(step["name"]),
                    has_ended=one["phase"] in ENDED,
                    may_not_exist="startTime" not in one,
                    origin=origin,
                    is_queued="queuedSince" in job.status and one["phase"] not in ENDED,
                )
                for step in job.status.get("steps", [])
                for one in (step, *step.get("steps", []))
                if "runName" in one
            ]

        called = job.status["workflowRunName"]
        try:
            # The earlier run can be archived while this run is still in the cluster.
            child = await read_workflow_run(self._api, called) if origin else await self._get(called)
            return await self._steps_of(child, Caller(job, job.attempt, child), origin)
        except StatusError as error:
            if error.code not in (403, 404):
                raise
            return [_Step(called, position, True, origin=origin, is_lost=True)] if origin and error.code == 404 else []

    async def _children_of(self, run: Mapping[str, Any]) -> list[dict[str, Any]]:
        """Only the objects themselves record earlier attempts. They are listed again when another attempt starts."""
        uid = run["metadata"]["uid"]
        key = (uid, *(job.get("attempt", 1) for job in jobs_of(run).values()))
        if key not in self._children:
            found: list[dict[str, Any]] = []
            if self._from_archive:
                record = await self._api.json(Request("GET", archive_path(self._api, uid, "record")))
                found = record["runs"] + record["calledRuns"]
            for plural in () if self._from_archive else ("runs", "workflowruns"):
                try:
                    found += await list_all(self._api, plural, {f"{LABELS}/workflow-run-uid": uid})
                except StatusError as error:
                    if error.code != 403:
                        raise
            owned = [one for one in found if any(owner["uid"] == uid for owner in one["metadata"].get("ownerReferences", []))]
            self._children[key] = sorted(owned, key=lambda one: (_attempt_of(one), one.get("status", {}).get("startTime", "")))
        return self._children[key]


def _lost_log(step: _Step) -> StepLogLine:
    reason = f"the job ran in WorkflowRun {step.origin}, which was deleted with its logs"
    message = f"the output cannot be read: {reason}; the job's outputs and artifacts are not affected"
    return StepLogLine(stream="system", message=message, step=step.position.path)


def _attempt_of(child: Mapping[str, Any]) -> int:
    return int(child["metadata"]["labels"].get(f"{LABELS}/attempt", 1))
