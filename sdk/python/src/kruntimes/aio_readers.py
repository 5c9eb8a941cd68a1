"""Reads an artifact through the API server, from the agent of a Pod that has access to the artifact's store."""

from __future__ import annotations

import json
import re
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing, suppress
from time import monotonic
from typing import Any
from urllib.parse import quote, urlencode

from websockets.asyncio.connection import Connection
from websockets.exceptions import ConnectionClosed

from .aio_api import AsyncApi
from .aio_concurrency import receive, sleep
from .aio_objects import list_at
from .errors import ArtifactNotReadableError, StatusError, TransportError, error_of
from .requests import Request, request_reader, resource_path
from .retries import AgentWait

Object = Mapping[str, Any]

ARTIFACT_PORT = 10844
"""The agent listens on the Pod's 127.0.0.1, which only `pods/portforward` reaches."""
ARTIFACT_KEY = re.compile(r"(?:^|/)runs/([^/]+)/artifacts/([^/]+)$")
DATA, ERROR = 0, 1
"""The channels of the kubelet's protocol. Each message begins with its channel."""
IDLE_SECONDS = 45
MAX_HEAD = 64 * 1024
READER_RENEWAL_SECONDS = 300
"""The request for a temporary Pod must not expire while the Pod waits for a node."""


async def read_artifact(api: AsyncApi, ref: Object, holder: Mapping[str, str], start: int, attempt: int) -> AsyncGenerator[bytes, None]:
    """Yields the bytes from the offset `start`. Each `attempt` uses the next Pod. `holder` names the Run or WorkflowRun."""
    location = ref["location"]
    key = ARTIFACT_KEY.search(location.get("filesystem", {}).get("path") or location.get("s3", {}).get("key", ""))
    if key is None or not re.fullmatch("sha256:[0-9a-f]{64}", ref["digest"]):
        raise ArtifactNotReadableError(f"the reference to artifact {ref['name']} has no valid location")
    path = f"/runs/{quote(key[1], safe='')}/artifacts/{quote(key[2], safe='')}?{urlencode(holder)}"
    # A response to HTTP/1.0 is not chunked.
    lines = [f"GET {path} HTTP/1.0", "host: localhost", f'if-match: "{ref["digest"]}"', *([f"range: bytes={start}-"] if start else [])]
    request = "\r\n".join([*lines, "", ""]).encode()
    for skip_sandboxed in (False, True):
        pods = await _readers(api, ref, skip_sandboxed)
        pod, has_started = pods[attempt % len(pods)], False
        try:
            async with aclosing(_get(api, pod["metadata"]["name"], request, 206 if start else 200)) as chunks:
                async for chunk in chunks:
                    has_started = True
                    yield chunk
            return
        except TransportError:
            # Only an attempt shows whether a RuntimeClass supports port forwarding. gVisor does not.
            if has_started or _is_ordinary(pod):
                raise


async def _get(api: AsyncApi, pod: str, request: bytes, expected: int) -> AsyncGenerator[bytes, None]:
    forward = Request("GET", resource_path(api.namespace, "pods", pod, "portforward", group="v1"), {"ports": str(ARTIFACT_PORT)})
    socket = await api.socket(forward, "v4.channel.k8s.io", max_queue=16, ping_interval=None, compression=None, close_timeout=1)
    try:
        await socket.send(bytes([DATA]) + request)
        started_channels: set[int] = set()
        received = b""
        while b"\r\n\r\n" not in received and len(received) <= MAX_HEAD:
            received += await _next_data(socket, started_channels)
        head, _, chunk = received.partition(b"\r\n\r\n")
        status, length = re.match(rb"HTTP/1\.[01] (\d{3})", head), re.search(rb"(?im)^content-length: *(\d+)", head)
        if status is None:
            raise TransportError(f"Pod {pod} did not send an HTTP response")
        if int(status[1]) != expected:
            raise await _rejection(int(status[1]), chunk, int(length[1]) if length else MAX_HEAD, socket, started_channels)
        yield chunk
        while True:
            yield await _next_data(socket, started_channels)
    except (ConnectionClosed, TimeoutError) as error:
        raise TransportError(f"the connection to Pod {pod} broke before the download was complete") from error
    finally:
        await socket.close()


async def _next_data(socket: Connection, started_channels: set[int]) -> bytes:
    while True:
        message = await receive(socket, IDLE_SECONDS)
        if not message or isinstance(message, str):
            continue
        # The first message of each channel also has the port number, in two bytes.
        channel, data = message[0], message[1 if message[0] in started_channels else 3 :]
        started_channels.add(channel)
        if data and channel == ERROR:
            raise TransportError(f"the port cannot be forwarded: {data.decode(errors='replace')}")
        if data and channel == DATA:
            return data


async def _rejection(code: int, body: bytes, length: int, socket: Connection, started_channels: set[int]) -> StatusError:
    while True:
        try:
            return error_of(code, json.loads(body), None)
        except ValueError:
            if len(body) >= min(length, MAX_HEAD):
                return error_of(code, None, None)
        try:
            body += await _next_data(socket, started_channels)
        except ConnectionClosed:
            return error_of(code, None, None)


async def _readers(api: AsyncApi, ref: Object, skip_sandboxed: bool) -> list[Object]:
    """Returns the Pods of all Runtimes with the artifact's store, and requests a temporary Pod if there is none."""
    listed = await list_at(api, resource_path(api.namespace, "runtimes"))
    runtimes = [one["metadata"]["name"] for one in listed if _store_contains(one["spec"].get("artifactStore", {}), ref)]
    if not runtimes:
        raise ArtifactNotReadableError(
            f"no Runtime in namespace {api.namespace} uses the store of artifact {ref['name']}; "
            "create a Runtime with that artifactStore (replicas: 0 is enough)"
        )
    selector = f"kruntimes.io/runtime in ({','.join(runtimes)}),!kruntimes.io/isolation"
    none, requested_at, wait = f"no Pod of Runtime {' or '.join(runtimes)} can serve the download", None, AgentWait()
    while True:
        pods = await list_at(api, resource_path(api.namespace, "pods", group="v1"), selector)
        agents = [pod for pod in _agents_among(pods) if _store_contains(_store_of(pod), ref)]
        usable = list(filter(_is_ordinary, agents)) or ([] if skip_sandboxed or requested_at else agents)
        if usable:
            return usable
        if requested_at is None or monotonic() - requested_at > READER_RENEWAL_SECONDS:
            requested_at = monotonic()
            await _start_reader(api, runtimes[0], none)
        if not wait.continues(none):
            advice = f"see kubectl describe pods -n {api.namespace} -l kruntimes.io/runtime={runtimes[0]}"
            raise ArtifactNotReadableError(f"{none}, and the temporary Pod did not start; {advice}")
        await sleep(0.5)


async def _start_reader(api: AsyncApi, runtime: str, problem: str) -> None:
    # The run-extension-api can be disabled or down, and the user's role may not allow this request.
    with suppress(StatusError):
        await api.json(Request("GET", resource_path(api.namespace, "runtimes", runtime, "reader", group="results.kruntimes.io/v1alpha1")))
        return
    try:
        await api.json(request_reader(api.namespace, runtime))
    except StatusError as error:
        if error.code != 403:
            raise
        permission = "get runtimes/reader in results.kruntimes.io, or to patch runtimes"
        raise ArtifactNotReadableError(f"{problem}, and starting a temporary Pod requires permission to {permission}") from error


def _store_of(pod: Object) -> Object:
    """Returns the store that the Pod's agent uses. During a rollout, it can differ from the store in the Runtime's spec."""
    containers = [*pod["spec"].get("initContainers", []), *pod["spec"]["containers"]]
    for flag, _, value in (arg.partition("=") for one in containers if one["name"] == "runtimed" for arg in one.get("args", [])):
        if flag == "--artifact-claim":
            return {"driver": "Filesystem", "filesystem": {"volumeClaimName": value}}
        if flag == "--artifact-bucket":
            return {"driver": "S3", "s3": json.loads(value)}
    return {}


def _store_contains(store: Object, ref: Object) -> bool:
    if store.get("driver") != ref["driver"]:
        return False
    if "s3" not in ref["location"]:
        return bool(store.get("filesystem", {}).get("volumeClaimName") == ref["location"]["filesystem"].get("volumeClaimName"))
    bucket, stored = store.get("s3", {}), ref["location"]["s3"]
    return (bucket.get("bucket"), bucket.get("prefix", "").strip("/")) == (stored["bucket"], ARTIFACT_KEY.sub("", stored["key"]))


def _is_ordinary(pod: Object) -> bool:
    return not pod["spec"].get("runtimeClassName")


def _agents_among(pods: list[dict[str, Any]]) -> list[Object]:
    """Returns the Pods with a running agent, regardless of their other containers. Ready Pods come first."""

    def is_ready(pod: Object) -> bool:
        return any((one["type"], one["status"]) == ("Ready", "True") for one in pod.get("status", {}).get("conditions", []))

    def has_agent(pod: Object) -> bool:
        containers = [*pod.get("status", {}).get("initContainerStatuses", []), *pod.get("status", {}).get("containerStatuses", [])]
        return any(one["name"] == "runtimed" and "running" in one.get("state", {}) for one in containers)

    active: list[Object] = [pod for pod in pods if "deletionTimestamp" not in pod["metadata"] and (is_ready(pod) or has_agent(pod))]
    return sorted(active, key=is_ready, reverse=True)
