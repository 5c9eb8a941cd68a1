"""Prepares a trial of a workflow file, or deploys the file."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any

from .aio_api import AsyncApi
from .aio_concurrency import to_thread
from .aio_workflow_actions import read_object
from .aio_workflow_sources import pack_sources, upload_sources
from .definitions import (
    TEMPLATES,
    WORK,
    Object,
    WorkflowFileError,
    actions_of,
    as_trial,
    before_upload,
    called_by,
    choose_run,
    label_of,
    mapping,
    name_of,
    path_of,
    read_definitions,
)
from .errors import NoClusterError, StatusError
from .replacement import first_version, is_unchanged, replacement
from .requests import Request, json_request, resource_path
from .workflows import new_workflow_run, with_selection

STRICT = {"fieldValidation": "Strict"}
DRY_RUN = {**STRICT, "dryRun": "All"}

PATCHED = ("ServiceAccount", "PersistentVolumeClaim")
"""The server fills in fields of these kinds that cannot be removed."""

MAX_TRIES = 10
"""How many times an update is tried if it conflicts with another write, such as a status update."""


async def prepare_trial(
    api: AsyncApi,
    file: str | os.PathLike[str],
    workflow: str | None,
    inputs: Mapping[str, Any] | None,
    parallelism: int | None,
    timeout_seconds: float | None,
    selection: Mapping[str, Any],
) -> Object:
    """Validates the file, creates its missing objects, uploads its sources, and returns the spec of the trial."""
    definitions = await to_thread(read_definitions, file, api.namespace)
    chosen = with_selection(choose_run(file, definitions, workflow), selection)
    run = new_workflow_run(chosen, inputs, parallelism, timeout_seconds, "trial", None, None, None)
    templates = await _used_templates(api, run["spec"], definitions)
    folders = await to_thread(pack_sources, templates, file)
    missing = []
    for definition in definitions:
        if definition["kind"] in TEMPLATES + WORK or await _exists(api, definition):
            continue
        _require_api_server(api, f"creating {label_of(definition)}")
        await _create(api, definition, DRY_RUN)
        missing.append(definition)
    spec = as_trial(run["spec"], [before_upload(each) for each in templates])
    preview = {**run, "metadata": {"generateName": "trial-"}, "spec": spec}
    await api.json(json_request("POST", resource_path(api.namespace, "workflowruns"), preview, params=DRY_RUN))
    for definition in missing:
        await _create(api, definition, STRICT)
    uploaded = await upload_sources(api, api.namespace, templates, file, folders, run["spec"])
    return as_trial(run["spec"], uploaded)


async def deploy_file(api: AsyncApi, file: str | os.PathLike[str]) -> dict[str, str]:
    _require_api_server(api, "deploying a workflow file")
    definitions = await to_thread(read_definitions, file, api.namespace)
    templates = [each for each in definitions if each["kind"] in TEMPLATES]
    others = [each for each in definitions if each["kind"] not in TEMPLATES + WORK]
    if not templates:
        raise WorkflowFileError(f"{file}: there is no Workflow or Action to deploy")
    folders = await to_thread(pack_sources, templates, file)
    for definition in others + templates:
        await _create_or_replace(api, before_upload(definition), DRY_RUN)
    outcomes = {label_of(each): "skipped" for each in definitions}
    # Uploads need the Runtimes of the file, and can fail, so the templates are stored last.
    for definition in others:
        outcomes[label_of(definition)] = await _create_or_replace(api, definition, STRICT)
    for template in await upload_sources(api, api.namespace, templates, file, folders):
        outcomes[label_of(template)] = await _create_or_replace(api, template, STRICT)
    return outcomes


def _require_api_server(api: AsyncApi, operation: str) -> None:
    if not api.uses_api_server:
        raise NoClusterError(f"{operation} is not possible through the gateway; connect with a kubeconfig")


async def _used_templates(api: AsyncApi, spec: Object, definitions: Sequence[Object]) -> list[Object]:
    """Returns the definitions that a run uses, directly or through other Workflows, including stored Workflows."""
    in_file = {name_of(each): each for each in definitions if each["kind"] == "Workflow"}
    first = mapping(spec.get("workflowRef")).get("name")
    pending = [first] if isinstance(first, str) else called_by(spec)
    used = {"Workflow": set[str](), "Action": set(actions_of(spec))}
    while pending:
        name = pending.pop()
        if name in used["Workflow"]:
            continue
        used["Workflow"].add(name)
        workflow = in_file.get(name) or await read_object(api, "workflows", name, 403, 404) or {}
        pending += called_by(workflow.get("spec"))
        used["Action"].update(actions_of(workflow.get("spec")))
    return [each for each in definitions if name_of(each) in used.get(each["kind"], ())]


async def _exists(api: AsyncApi, definition: Object) -> bool:
    """Also returns False if the user cannot read the object."""
    try:
        await api.json(Request("GET", path_of(definition, name_of(definition))))
    except StatusError as error:
        if error.code not in (403, 404):
            raise
        return False
    return True


async def _create(api: AsyncApi, definition: Object, params: Mapping[str, str]) -> bool:
    """Returns False if an object with this name exists."""
    try:
        await api.json(json_request("POST", path_of(definition), definition, params=params))
    except StatusError as error:
        if error.reason != "AlreadyExists":
            raise
        return False
    return True


async def _create_or_replace(api: AsyncApi, definition: Object, params: Mapping[str, str]) -> str:
    if not await _exists(api, definition) and await _create(api, first_version(definition), params):
        return "created"
    for _ in range(MAX_TRIES - 1):
        try:
            return await _replace(api, definition, params)
        except StatusError as error:
            if error.reason != "Conflict":
                raise
    return await _replace(api, definition, params)


async def _replace(api: AsyncApi, definition: Object, params: Mapping[str, str]) -> str:
    path = path_of(definition, name_of(definition))
    existing = await api.json(Request("GET", path))
    method = "PATCH" if definition["kind"] in PATCHED else "PUT"
    stored = await api.json(json_request(method, path, replacement(definition, existing), params=params))
    return "unchanged" if is_unchanged(existing, stored) else "configured"
