"""Manages Functions, without I/O. The synchronous and the asynchronous client share this.

Each operation is a generator that yields requests and pauses. The client sends back the parsed response to a request,
or throws its `StatusError` into the generator.
"""

from __future__ import annotations

import json
import re
import warnings
from abc import ABC, abstractmethod
from collections.abc import Generator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timezone
from time import monotonic
from typing import Any, TypeVar

from . import requests
from .errors import FunctionNotReadyError, NoAgentError, StatusError
from .models import Function, LogLine, Revision
from .requests import Request, gateway_path, json_request, resource_path

T = TypeVar("T")
Object = dict[str, Any]
Steps = Generator[Request | float, Any, T]
"""An operation. A number is a pause in seconds."""

POLL = 0.2
LOG_GROUP_SIZE = 8
"""The number of past replicas in a group, as in the TypeScript SDK."""


def scaling_of(replicas: int | None, min_replicas: int | None, max_replicas: int | None) -> Object:
    if replicas is not None and (min_replicas is not None or max_replicas is not None):
        raise ValueError("replicas cannot be combined with min_replicas or max_replicas; set a fixed number or a range")
    fields = {"replicas": replicas, "minReplicas": min_replicas, "maxReplicas": max_replicas}
    return {key: value for key, value in fields.items() if value is not None}


def function_of(value: dict[str, Any]) -> Function:
    spec, status = value["spec"], value.get("status", {})
    replicas, autoscaling = spec.get("replicas", 1), spec.get("autoscaling", {})
    return Function(
        name=value["metadata"]["name"],
        runtime=spec["template"]["spec"]["runtime"],
        phase=status.get("phase", "Pending"),
        ready_replicas=status.get("readyReplicas", 0),
        min_replicas=autoscaling.get("minReplicas", replicas),
        max_replicas=autoscaling.get("maxReplicas", replicas),
        revision=status.get("revision"),
        deployed_revision=status.get("deployedRevision"),
        revisions=tuple(
            Revision(one["number"], one.get("deployed", False), one["creationTime"], one.get("failure", {}).get("message"))
            for one in status.get("revisions", [])
        ),
        reason=status.get("reason"),
        message=status.get("message"),
    )


class Functions(ABC):
    """The operations on the Functions of a namespace. A subclass has the requests for one kind of server."""

    def __init__(self, namespace: str) -> None:
        self._namespace = namespace

    def deploy(self, name: str, spec: Object, scaling: Object, timeout: float | None) -> Steps[Function]:
        applied = yield from self._apply(name, spec, scaling)
        for warning in applied.get("warnings", []):
            warnings.warn(f"function {name}: {warning}", stacklevel=2)
        deployed = yield from self._rollout(applied, timeout)
        yield from self._replace_run(name)
        return deployed

    def scale(self, name: str, scaling: Object, timeout: float | None) -> Steps[Function]:
        if not scaling:
            raise ValueError("to scale a function, pass replicas=, min_replicas= or max_replicas=")
        return (yield from self._rollout((yield from self._scale(name, scaling)), timeout))

    def rollback(self, name: str, number: int | None, timeout: float | None) -> Steps[Function]:
        status = (yield self._get(name)).get("status", {})
        revisions = status.get("revisions", [])
        if number is None:
            found = [one for one in revisions if one.get("deployed") and one["number"] != status["revision"]]
        else:
            found = [one for one in revisions if one["number"] == number]
        if not found:
            wanted = "earlier revision that was deployed" if number is None else f"revision {number}"
            kept = ", ".join(str(one["number"]) for one in revisions) or "none"
            raise StatusError(409, "NoSuchRevision", f"function {name} has no {wanted}; available revisions: {kept}")
        return (yield from self._rollout((yield from self._restore(name, found[-1])), timeout))

    def get(self, name: str) -> Steps[Function]:
        return function_of((yield self._get(name)))

    def list_all(self) -> Steps[list[Function]]:
        return [function_of(one) for one in (yield Request("GET", self._list_path()))["items"]]

    def latest_spec(self, name: str) -> Steps[Object]:
        """Includes changes that are not yet deployed. A Function that is being deleted passes nothing on to its successor."""
        found = yield from _if_visible(self._get(name))
        return {} if found is None or "deletionTimestamp" in found["metadata"] else dict(found["spec"]["template"]["spec"])

    def _rollout(self, applied: Object, timeout: float | None) -> Steps[Function]:
        name, started = applied["metadata"]["name"], monotonic()
        while True:
            current = yield self._get(name)
            if current["spec"]["template"] != applied["spec"]["template"]:
                raise FunctionNotReadyError(name, "another deployment replaced this one before it finished")
            status = current.get("status", {})
            true_conditions = {one["type"] for one in status.get("conditions", []) if one["status"] == "True"}
            if status.get("observedGeneration", 0) >= current["metadata"]["generation"]:
                found = function_of(current)
                if "Ready" in true_conditions and found.ready_replicas <= found.max_replicas:
                    return found
                if status["phase"] == "Failed" or (status["phase"], found.reason) == ("Deployed", "ReplicasFailing"):
                    raise _failure(name, status, "Available" in true_conditions)
            if timeout is not None and monotonic() - started >= timeout:
                waiting = status.get("message", "it has not finished")
                raise FunctionNotReadyError(name, f"the rollout did not finish within {timeout:g} s: {waiting}")
            yield min(2.0, max(POLL, (monotonic() - started) / 10))

    @abstractmethod
    def delete(self, name: str) -> Steps[None]: ...

    @abstractmethod
    def _get(self, name: str) -> Request: ...

    @abstractmethod
    def _list_path(self) -> str: ...

    @abstractmethod
    def _apply(self, name: str, spec: Object, scaling: Object) -> Steps[Object]: ...

    @abstractmethod
    def _scale(self, name: str, scaling: Object) -> Steps[Object]: ...

    @abstractmethod
    def _restore(self, name: str, revision: Object) -> Steps[Object]: ...

    @abstractmethod
    def _replace_run(self, name: str) -> Steps[bool]:
        """Drains and deletes the function Run of the same name, which receives the calls until then."""


class GatewayFunctions(Functions):
    def delete(self, name: str) -> Steps[None]:
        yield Request("DELETE", self._path("functions", name))

    def _get(self, name: str) -> Request:
        return Request("GET", self._path("functions", name))

    def _list_path(self) -> str:
        return self._path("function-resources")

    def _apply(self, name: str, spec: Object, scaling: Object) -> Steps[Object]:
        return _send("PUT", self._path("functions", name), {"spec": spec, **scaling})

    def _scale(self, name: str, scaling: Object) -> Steps[Object]:
        return _send("PATCH", self._path("functions", name), scaling)

    def _restore(self, name: str, revision: Object) -> Steps[Object]:
        return _send("POST", self._path("functions", name, "rollback"), {"revision": revision["number"]})

    def _replace_run(self, name: str) -> Steps[bool]:
        return bool((yield from _send("POST", self._path("functions", name, "replace-run"), {}))["replaced"])

    def _path(self, *parts: str) -> str:
        return gateway_path(self._namespace, *parts)


class ApiServerFunctions(Functions):
    def __init__(self, namespace: str) -> None:
        super().__init__(namespace)
        # Following a log polls each replica, but its error is reported once.
        self._reported_replicas: set[str] = set()
        # After one wait for an agent has failed, every further replica would wait just as long.
        self._awaits_agent = True

    def delete(self, name: str) -> Steps[None]:
        found = yield from _if_visible(self._get(name))
        if found is not None:
            yield from self._delete("functions", found)
        if not (yield from self._replace_run(name)) and found is None:
            yield self._get(name)  # reports why the Function could not be read

    def read_logs(self, name: str, cursors: dict[str, str], *, with_past: bool = False) -> Steps[list[LogLine] | None]:
        """Returns the lines of all replicas after `cursors`, and advances `cursors`. None if there is no such Function.

        With `with_past`, it includes the replicas that the Function has deleted.
        """
        if len(name) > 63:
            return None
        listed = yield from _if_visible(Request("GET", self._path("runs"), {"labelSelector": f"kruntimes.io/function={name}"}))
        replicas = [run["metadata"]["name"] for run in (listed or {}).get("items", []) if _is_replica(run, name)]
        if not replicas and (yield from _if_visible(self._get(name))) is None:
            return None
        # A replica is recorded before it is deleted, so reading the Runs first misses none.
        past = [one for one in (yield from self._past_replicas(name)) if one not in replicas] if with_past else []
        lines: list[LogLine] = []
        notices = yield from self._read_past_logs(past, cursors, lines)
        for replica in replicas:
            error = yield from self._read_log(replica, cursors, lines)
            if error is not None and error.code != 404 and replica not in self._reported_replicas:
                self._reported_replicas.add(replica)
                notices.append(LogLine("system", f"the log of replica {replica} is not available: {error}"))
        return [*sorted(lines, key=lambda line: line.time or ""), *notices]

    def _read_log(self, replica: str, cursors: dict[str, str], lines: list[LogLine]) -> Steps[StatusError | None]:
        """Appends to `lines`. Returns an error that concerns only this replica, and must not end the logs of the others."""
        try:
            while True:
                request = requests.logs(self._namespace, replica, False, cursors.get(replica, "start"))
                page = yield replace(request, awaits_agent=self._awaits_agent)
                if not page["items"]:
                    return None
                lines += filter(None, map(requests.log_line, page["items"]))
                cursors[replica] = page["cursor"]
        except StatusError as error:
            if error.code < 404 or error.code == 429:
                raise
            if isinstance(error, NoAgentError):
                self._awaits_agent = False
            return error

    def _read_past_logs(self, past: list[str], cursors: dict[str, str], lines: list[LogLine]) -> Steps[list[LogLine]]:
        """Appends to `lines`, and returns one notice for all logs that are not available.

        Records outlast their logs, and old logs are lost first, so it stops after a group in which no log is available.
        """
        unread = list(past)
        errors: list[StatusError] = []
        while unread:
            group, unread = unread[:LOG_GROUP_SIZE], unread[LOG_GROUP_SIZE:]
            before = len(errors)
            for replica in group:
                if (error := (yield from self._read_log(replica, cursors, lines))) is not None:
                    errors.append(error)
            # A missing agent does not mean that older logs are lost, because they can be in another store.
            if sum(not isinstance(one, NoAgentError) for one in errors[before:]) == len(group):
                break
        lost = [one for one in errors if one.code != 404]
        if not lost:
            return []
        count = len(lost) + len(unread)
        which = "log of 1 earlier replica is" if count == 1 else f"logs of {count} earlier replicas are"
        return [LogLine("system", f"the {which} not available: {lost[0]}")]

    def _past_replicas(self, name: str) -> Steps[list[str]]:
        """Returns the names in the pages of `status.pastReplicas`, newest first. The log API verifies the pages."""
        end_times: dict[str, str] = {}
        seen: set[str] = set()
        while True:
            found = yield from _if_visible(self._get(name))
            pages = [page for page in (found or {}).get("status", {}).get("pastReplicas", []) if page["name"] not in seen]
            if not pages:
                return sorted(end_times, key=lambda replica: end_times[replica], reverse=True)
            # The controller replaces the last page to add a record, so the Function is read again afterwards.
            for page in pages:
                seen.add(page["name"])
                if (stored := (yield from _if_visible(self._get_revision(page)))) is not None:
                    end_times.update({record["name"]: record["endTime"] for record in json.loads(stored["data"]["replicas"])})

    def _get(self, name: str) -> Request:
        return Request("GET", self._path("functions", name))

    def _list_path(self) -> str:
        return self._path("functions")

    def _apply(self, name: str, spec: Object, scaling: Object) -> Steps[Object]:
        # Replicas would wait indefinitely for a Runtime that does not exist.
        yield from _ignoring_codes((403,), Request("GET", self._path("runtimes", spec["runtime"])))
        run = yield from _if_visible(Request("GET", self._path("runs", name)))
        if run is not None and "function" not in run["spec"].get("mode", {}):
            raise StatusError(409, "Conflict", f'Run "{name}" already exists and is not a function')
        is_serving = run is not None and run["status"]["phase"] == "Ready"
        previous = run["spec"] if run and is_serving else (yield from self._deployed_spec(name))
        applied = yield from self._write(name, spec, scaling)
        return {**applied, "warnings": _removal_warnings(previous, applied["spec"]["template"]["spec"])}

    def latest_spec(self, name: str) -> Steps[Object]:
        if spec := (yield from super().latest_spec(name)):
            return spec
        run = yield from _if_visible(Request("GET", self._path("runs", name)))
        return dict(run["spec"]) if run and "function" in run["spec"].get("mode", {}) else {}

    def _deployed_spec(self, name: str) -> Steps[Object]:
        """Returns the spec of the deployed revision, which differs from the template after a failed rollout."""
        found = yield from _ignoring_codes((404,), self._get(name))
        if found is None or "deletionTimestamp" in found["metadata"]:
            return {}
        status, stored = found.get("status", {}), None
        for revision in status.get("revisions", [])[:-1]:
            if revision["number"] == status.get("deployedRevision"):
                stored = yield from _if_visible(self._get_revision(revision))
        return dict((stored["data"] if stored else found["spec"]["template"])["spec"])

    def _get_revision(self, revision: Object) -> Request:
        return Request("GET", resource_path(self._namespace, "controllerrevisions", revision["name"], group="apps/v1"))

    def _write(self, name: str, spec: Object, scaling: Object) -> Steps[Object]:
        while True:
            before = yield from _ignoring_codes((404,), self._get(name))
            if before is None:
                fields = {key: value for key, value in _scaled({}, scaling).items() if value is not None}
                created = {"metadata": {"name": name}, "spec": {"template": {"spec": spec}, **fields}}
                typed = {"apiVersion": "kruntimes.io/v1alpha1", "kind": "Function", **created}
                try:
                    return (yield from _send("POST", self._path("functions"), typed))
                except StatusError as error:
                    if error.reason != "AlreadyExists":
                        raise
            elif "deletionTimestamp" not in before["metadata"]:
                return (yield from self._patch(name, {**_template_fields(before, spec), **_scaled(before["spec"], scaling)}))
            yield POLL

    def _scale(self, name: str, scaling: Object) -> Steps[Object]:
        return (yield from self._patch(name, _scaled((yield self._get(name))["spec"], scaling)))

    def _restore(self, name: str, revision: Object) -> Steps[Object]:
        stored = yield self._get_revision(revision)
        return (yield from self._patch(name, {"template": stored["data"]}))

    def _replace_run(self, name: str) -> Steps[bool]:
        path = self._path("runs", name)
        run = yield from _if_visible(Request("GET", path))
        if run is None or "function" not in run["spec"].get("mode", {}):
            return False
        current: Object | None = run
        if run["status"]["phase"] == "Ready" and "termination" not in run["spec"]:
            drain = {"metadata": {"uid": run["metadata"]["uid"]}, "spec": {"termination": {"mode": "Drain"}}}
            yield from _send("PATCH", path, drain)
        while current is not None and current["status"]["phase"] in ("Ready", "Finalizing"):
            yield POLL
            current = yield from self._reread("runs", run)
        yield from self._delete("runs", run)
        return True

    def _delete(self, plural: str, found: Object) -> Steps[None]:
        options = {"preconditions": {"uid": found["metadata"]["uid"]}}
        yield from _ignoring_codes((404, 409), json_request("DELETE", self._path(plural, found["metadata"]["name"]), options))
        while (yield from self._reread(plural, found)) is not None:
            yield POLL

    def _reread(self, plural: str, found: Object) -> Steps[Object | None]:
        current = yield from _ignoring_codes((404,), Request("GET", self._path(plural, found["metadata"]["name"])))
        return current if current is not None and current["metadata"]["uid"] == found["metadata"]["uid"] else None

    def _patch(self, name: str, fields: Object) -> Steps[Object]:
        """Replaces fields of the spec, and removes those whose value is None."""
        operations = [{"op": "add", "path": f"/spec/{path}", "value": value} for path, value in fields.items()]
        # A field can be removed only if it exists, which adding it ensures.
        operations += [{"op": "remove", "path": f"/spec/{path}"} for path, value in fields.items() if value is None]
        return _send("PATCH", self._path("functions", name), operations)

    def _path(self, *parts: str) -> str:
        return resource_path(self._namespace, *parts)


def _template_fields(before: Object, spec: Object) -> Object:
    """A revision stays on one commit, so only a new revision fetches the latest commit of a branch."""
    source = spec.get("source", {})
    if "repoURL" not in source or re.fullmatch(r"[0-9a-fA-F]{40}|[0-9a-fA-F]{64}", source.get("commitSHA", "")):
        return {"template/spec": spec}
    metadata = before["spec"]["template"].get("metadata", {})
    now = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    marked = {**metadata, "annotations": {**metadata.get("annotations", {}), "kruntimes.io/deployed-at": now}}
    return {"template/spec": spec, "template/metadata": marked}


def _scaled(spec: Mapping[str, Any], scaling: Object) -> Object:
    """Returns the fields of the spec that change. A bound that is omitted moves only as far as the other one requires."""
    if not scaling:
        return {}
    if "replicas" in scaling:
        return {"replicas": scaling["replicas"], "autoscaling": None}
    before = {"minReplicas": spec.get("replicas", 1), "maxReplicas": spec.get("replicas", 1), **spec.get("autoscaling", {})}
    maximum = scaling.get("maxReplicas", max(before["maxReplicas"], scaling.get("minReplicas", 0), 1))
    minimum = scaling.get("minReplicas", min(before["minReplicas"], maximum))
    return {"replicas": 1, "autoscaling": {**before, "minReplicas": minimum, "maxReplicas": maximum}}


def _settings(spec: Object) -> list[str]:
    """Names the settings of a spec. The clients set installDependencies for every folder."""
    fields = {**spec.get("mode", {}).get("function", {}), **spec}
    ignored = ["env", "mode", "resources", "source", "termination", *(["installDependencies"] if fields.get("installDependencies") else [])]
    amounts = [f"{name} {kind}" for kind in ("request", "limit") for name in spec.get("resources", {}).get(f"{kind}s", {})]
    return [f"variable {one['name']}" for one in spec.get("env", [])] + amounts + [key for key in fields if key not in ignored]


def _removal_warnings(before: Object, after: Object) -> list[str]:
    kept = _settings(after)
    removed = ", ".join(setting for setting in _settings(before) if setting not in kept)
    return [f"this deployment removes earlier settings: {removed}. To keep them, deploy again with them."] if removed else []


def _failure(name: str, status: Object, is_available: bool) -> FunctionNotReadyError:
    latest: Object = next((one for one in status.get("revisions", []) if one["number"] == status["revision"]), {})
    failure = latest.get("failure", {})
    deployed = status.get("deployedRevision")
    serving = deployed if deployed and is_available and deployed != status["revision"] else None
    return FunctionNotReadyError(name, failure.get("message") or status.get("message", ""), failure.get("run"), serving)


def _is_replica(run: Object, name: str) -> bool:
    owners = run["metadata"].get("ownerReferences", [])
    return any(one.get("controller") and (one["kind"], one["name"]) == ("Function", name) for one in owners)


def _send(method: str, path: str, body: object) -> Steps[Object]:
    response: Object = yield json_request(method, path, body)
    return response


def _ignoring_codes(codes: tuple[int, ...], request: Request) -> Steps[Object | None]:
    """Returns None if the request fails with one of these status codes."""
    try:
        response: Object = yield request
    except StatusError as error:
        if error.code in codes:
            return None
        raise
    return response


def _if_visible(request: Request) -> Steps[Object | None]:
    return _ignoring_codes((403, 404), request)
