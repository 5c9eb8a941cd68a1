"""Reads the objects of a workflow file, and builds a trial from them. The rules are in sdk/typescript/definitions/."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import yaml

from .errors import KruntimesError
from .manifest_yaml import parse_documents
from .requests import resource_path

Object = dict[str, Any]

API_VERSION = "kruntimes.io/v1alpha1"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"

KINDS = {
    "Secret": ("v1", "secrets"),
    "ConfigMap": ("v1", "configmaps"),
    "ServiceAccount": ("v1", "serviceaccounts"),
    "RoleBinding": ("rbac.authorization.k8s.io/v1", "rolebindings"),
    "Service": ("v1", "services"),
    "NetworkPolicy": ("networking.k8s.io/v1", "networkpolicies"),
    "PersistentVolumeClaim": ("v1", "persistentvolumeclaims"),
    "Runtime": (API_VERSION, "runtimes"),
    "PersistentWorkspace": (API_VERSION, "persistentworkspaces"),
    "SessionSnapshot": (API_VERSION, "sessionsnapshots"),
    "Function": (API_VERSION, "functions"),
    "Action": (API_VERSION, "actions"),
    "Workflow": (API_VERSION, "workflows"),
    "Run": (API_VERSION, "runs"),
    "Batch": (API_VERSION, "batches"),
    "WorkflowRun": (API_VERSION, "workflowruns"),
    "WorkflowAction": (API_VERSION, "workflowactions"),
}
"""The API version and the plural of each kind, in the order in which the kinds are applied."""

TEMPLATES = ("Action", "Workflow")
WORK = ("Run", "Batch", "WorkflowRun", "WorkflowAction")
SERVER_FIELDS = ("uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "selfLink")


class WorkflowFileError(KruntimesError, ValueError):
    """A workflow file cannot be read, or does not specify what to run or deploy."""


def mapping(value: object) -> Object:
    """Returns an unvalidated value as a map."""
    return value if isinstance(value, dict) else {}


def name_of(definition: Object) -> str:
    return str(definition["metadata"].get("name") or definition["metadata"]["generateName"])


def label_of(definition: Object) -> str:
    return f"{definition['kind']}/{name_of(definition)}"


def path_of(definition: Object, *name: str) -> str:
    group, plural = KINDS[definition["kind"]]
    return resource_path(definition["metadata"]["namespace"], plural, *name, group=group)


def read_definitions(path: str | os.PathLike[str], namespace: str) -> list[Object]:
    """Returns the definitions in the order in which they are applied."""
    try:
        documents = list(parse_documents(Path(path).read_bytes()))
        json.dumps(documents, allow_nan=False)
        definitions = [each for document in documents for each in _definitions_in(document, namespace)]
    except RecursionError:
        raise WorkflowFileError(f"{path}: lists and objects are nested too deeply") from None
    except (OSError, ValueError, yaml.YAMLError) as error:
        raise WorkflowFileError(f"{path}: {error}") from error
    labels = [label_of(each) for each in definitions if "name" in each["metadata"]]
    for label in labels:
        if labels.count(label) > 1:
            raise WorkflowFileError(f"{path}: {label} is defined twice; rename or remove one of them")
    return [each for kind in KINDS for each in definitions if each["kind"] == kind]


def _definitions_in(value: object, namespace: str) -> Iterator[Object]:
    if value is None:
        return
    content = {key: member for key, member in mapping(value).items() if key != "status"}
    kind = content.get("kind")
    if kind == "List" and isinstance(content.get("items"), list):
        for item in content["items"]:
            yield from _definitions_in(item, namespace)
        return
    version = content.get("apiVersion")
    metadata = {key: member for key, member in mapping(content.get("metadata")).items() if key not in SERVER_FIELDS}
    if not version or not isinstance(kind, str) or not (metadata.get("name") or metadata.get("generateName")):
        raise ValueError("each document needs apiVersion, kind and metadata.name; convert GitHub files with `krt workflow import`")
    if kind not in KINDS or KINDS[kind][0] != version:
        raise ValueError(f"the SDK does not support {kind} in {version}; apply it with kubectl")
    if metadata.get("namespace") not in (None, namespace):
        raise ValueError(f"a {kind} has the namespace {metadata['namespace']}, but the client uses {namespace}")
    # A file that was exported from a cluster has kubectl's record of an earlier version.
    mapping(metadata.get("annotations")).pop(LAST_APPLIED, None)
    yield {**content, "metadata": {**metadata, "namespace": namespace}}


def _jobs_of(spec: object) -> list[Object]:
    return [mapping(job) for job in mapping(mapping(spec).get("jobs")).values()]


def _uses_of(work: Sequence[Any]) -> list[str]:
    return [each["uses"] for each in work if isinstance(mapping(each).get("uses"), str)]


def called_by(spec: object) -> list[str]:
    return _uses_of(_jobs_of(spec))


def actions_of(spec: object) -> list[str]:
    return _uses_of([step for job in _jobs_of(spec) if isinstance(job.get("steps"), list) for step in job["steps"]])


def choose_run(path: str | os.PathLike[str], definitions: Sequence[Object], wanted: str | None) -> Object:
    """Selects the named Workflow, or else the file's WorkflowRun, or else the Workflow that no other Workflow calls."""
    work = [each for each in definitions if each["kind"] in WORK]
    for each in work:
        if each["kind"] != "WorkflowRun":
            raise WorkflowFileError(f"{path}: {label_of(each)} is not a workflow; remove it")
    workflows = _specs_of(definitions, "Workflow")
    called = [name for spec in workflows.values() for name in called_by(spec)]
    if wanted is None and work:
        candidates = [mapping(each.get("spec")) for each in work]
    else:
        selected = [name for name in workflows if (name not in called if wanted is None else name == wanted)]
        candidates = [{"workflowRef": {"name": name}} for name in selected]
    if len(candidates) == 1:
        return candidates[0]
    advice = f"set workflow to one of {', '.join(workflows)}" if workflows else "define one Workflow or WorkflowRun"
    raise WorkflowFileError(f"{path}: found {len(candidates)} workflows to run; {advice}")


def _specs_of(definitions: Sequence[Object], kind: str) -> Object:
    return {name_of(each): each.get("spec", {}) for each in definitions if each["kind"] == kind}


def as_trial(spec: Object, templates: Sequence[Object]) -> Object:
    existing_trial = mapping(spec.get("trial"))
    trial = {
        "workflows": _specs_of(templates, "Workflow") | mapping(existing_trial.get("workflows")),
        "actions": _specs_of(templates, "Action") | mapping(existing_trial.get("actions")),
    }
    return {**spec, "trial": trial}


def before_upload(definition: Object) -> Object:
    """Replaces `source.path` with a placeholder, so that the cluster can validate a Workflow before its folder is uploaded."""
    source = dict(mapping(mapping(definition.get("spec")).get("source")))
    path = source.pop("path", None)
    if definition["kind"] != "Workflow" or not isinstance(path, str) or path == "" or "artifact" in source:
        return definition
    source["artifact"] = {
        "name": "source",
        "driver": "Filesystem",
        "type": "Directory",
        "location": {"filesystem": {"path": "runs/source_0/artifacts/content"}},
        "sizeBytes": 0,
        "digest": "sha256:" + "0" * 64,
    }
    return {**definition, "spec": {**definition["spec"], "source": source}}
