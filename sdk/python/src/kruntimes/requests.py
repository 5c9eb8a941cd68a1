"""Builds requests and parses responses, without I/O. The synchronous and the asynchronous client share this."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import quote

import httpx

from . import framing
from .arguments import checked_name
from .errors import NOT_SERVED, StatusError, error_of
from .exact_json import encode_json
from .models import LogLine


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    params: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)
    content: bytes = b""
    gateway_path: str | None = None
    """The path of the same route on the gateway, if it differs. With a kubeconfig, it is the fallback."""
    prefers_gateway: bool = False
    """Calls should not load the API server if the gateway can be reached."""
    awaits_agent: bool = True
    """Whether to retry while the store has no agent. A reader of many logs waits only once."""

    @property
    def is_for_api_server(self) -> bool:
        return not self.path.startswith("/v1/")

    def without_wait(self) -> Request:
        """A retry does not wait, so it also succeeds behind a proxy whose timeout is shorter than the poll."""
        return replace(self, params={name: value for name, value in self.params.items() if name != "wait"})


def resource_path(namespace: str, *parts: str, group: str = "kruntimes.io/v1alpha1") -> str:
    """Returns a path of the Kubernetes API. `group` includes the version, and is `v1` for the core group."""
    return _join("/api/v1" if group == "v1" else f"/apis/{group}", namespace, *parts)


def gateway_path(namespace: str, *parts: str) -> str:
    return _join("/v1", namespace, *parts)


def _join(root: str, *parts: str) -> str:
    for part in parts:
        checked_name("the name", part)
    # An empty name, or a dot segment, would address another route.
    if any(part in ("", ".", "..") for part in parts):
        raise StatusError(404, "NotFound", f"{'/'.join(parts)} was not found: a name cannot be empty, . or ..")
    return "/".join([root, "namespaces", *(quote(part, safe="") for part in parts)])


def json_request(
    method: str,
    path: str,
    body: object,
    *,
    params: Mapping[str, str] | None = None,
    headers: Mapping[str, str] | None = None,
) -> Request:
    """A PATCH of a Kubernetes object is a merge patch, or a JSON patch if the body is a list."""
    kind = "application/json"
    if method == "PATCH" and not path.startswith("/v1/"):
        kind = "application/json-patch+json" if isinstance(body, list) else "application/merge-patch+json"
    return Request(method, path, params or {}, {"content-type": kind, **(headers or {})}, json.dumps(body).encode())


def artifact(namespace: str, name: str, which: str) -> Request:
    return Request("GET", gateway_path(namespace, "tasks", name, "artifacts", which))


def stored_artifact(namespace: str, plural: str, name: str, *which: str) -> Request:
    """A request of the Artifact API. `which` is the artifact of a Run, or the job and the artifact of a WorkflowRun."""
    return Request("GET", resource_path(namespace, plural, name, "proxy", *which, group="artifacts.kruntimes.io/v1alpha1"))


def session_socket(namespace: str, name: str) -> Request:
    path = resource_path(namespace, "runs", name, "session", group="sessions.kruntimes.io/v1alpha1")
    return Request("GET", path, gateway_path=gateway_path(namespace, "sessions", name, "connect"))


def call(
    namespace: str, function: str, value: Any, content_type: str | None, id: str | None = None, accept: str | None = None
) -> Request:
    is_bytes = isinstance(value, (bytes, bytearray, memoryview))
    # A Python handler receives NaN exactly, and a Node.js handler rejects the call.
    content = bytes(value) if is_bytes else b"" if value is None else encode_json(value, allow_nan=True)
    kind = content_type or ("application/octet-stream" if is_bytes else "application/json")
    headers = {"content-type": kind, framing.HEADER: framing.VERSION, "kruntimes-call-id": id, "accept": accept}
    return Request(
        "POST",
        resource_path(namespace, "runs", function, "proxy", "call", group="functions.kruntimes.io/v1alpha1"),
        headers={name: header for name, header in headers.items() if header is not None},
        content=content,
        gateway_path=gateway_path(namespace, "functions", function, "call"),
        prefers_gateway=True,
    )


def logs(namespace: str, name: str, follow: bool, cursor: str) -> Request:
    path = resource_path(namespace, "runs", name, "log", group="logs.kruntimes.io/v1alpha1")
    return Request("GET", path, {"follow": "true", "cursor": cursor} if follow else {"cursor": cursor})


def failed(response: httpx.Response) -> bool:
    """Whether the gateway or a proxy rejected the request. A function's response has a call ID and may have any
    status.
    """
    return "kruntimes-failure" in response.headers or not (response.is_success or "kruntimes-call-id" in response.headers)


def digest_in_etag(response: httpx.Response) -> str | None:
    """A proxy that compresses a response makes its ETag weak, adds a suffix to it, or removes it."""
    found = re.search("sha256:[0-9a-f]{64}", response.headers.get("etag", ""))
    return found.group() if found else None


def failure(response: httpx.Response) -> StatusError:
    """Converts a failed response to an error. Read the body first."""
    try:
        body = response.json()
    except ValueError:
        body = None
    error = error_of(response.status_code, body, response.headers.get("retry-after"))
    is_generic = not isinstance(body, dict) or str(error).startswith(("the server could not find the requested resource", "there is no GET /"))
    if error.code in (404, 405) and is_generic and "kruntimes-failure" not in response.headers:
        error.reason = NOT_SERVED
    return error


def answer_of(response: httpx.Response) -> Any:
    """Returns parsed JSON, a string for text, a list for yielded values, or else bytes."""
    kind = media_type(response)
    if kind == "application/json":
        return response.json() if response.content else None
    if kind == "application/x-ndjson":
        return whole_items(response.content + b"\n")[0]
    return response.text if kind.startswith("text/") else response.content


def media_type(response: httpx.Response) -> str:
    return str(response.headers.get("content-type", "")).split(";")[0].strip().lower()


def whole_items(data: bytes) -> tuple[list[Any], bytes]:
    """Parses the complete lines and returns the remainder. `splitlines()` would also split at U+2028 inside a value."""
    *lines, rest = data.split(b"\n")
    return [json.loads(line) for line in lines if line], rest


def log_line(value: Mapping[str, Any]) -> LogLine | None:
    """Returns None for a record without a message. Raises `StatusError` for a record that ends the stream early."""
    if "status" in value:
        raise error_of(value["status"]["code"], value["status"], None)
    if "message" not in value:
        return None
    message = value["message"]
    if value.get("encoding") == "base64":
        message = b64decode(message).decode(errors="replace")
    return LogLine(value.get("stream", "system"), message, value.get("time"), value.get("partial", False))
