"""Finds the cluster's endpoints and the credentials for them."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlsplit

from .credentials import Identity, ProviderIdentity, StoredIdentity, impersonation_of
from .errors import NoClusterError, StatusError, TransportError
from .exec_plugin import ExecPlugin
from .kubeconfig import Entry, Selection, find_files, select
from .proxies import proxy_for
from .requests import Request, resource_path
from .servers import Endpoints, Server
from .sync_transport import Transport
from .tls import ClientTls

__all__ = ["Endpoints", "Server", "find"]

SERVICE_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")


def find(
    gateway: str | None,
    token: str | None,
    ca: str | None,
    namespace: str | None,
    kubeconfig: str | os.PathLike[str] | None,
    context: str | None,
) -> Endpoints:
    """Reads the arguments, then environment variables, then the kubeconfig, then the Pod's service account."""
    env = os.environ
    if gateway := gateway or env.get("KRUNTIMES_GATEWAY"):
        server = _gateway_at(gateway, token or env.get("KRUNTIMES_TOKEN"), ca or env.get("KRUNTIMES_CA"))
        return Endpoints(server, None, namespace or "default")
    selection = select(find_files(kubeconfig, env), context) or _service_account(env)
    target = Endpoints(None, _api_server(selection, env), namespace or selection.namespace)
    return replace(target, known_gateway=_advertised(target, selection, env))


def _gateway_at(url: str, token: str | None, ca: str | None) -> Server:
    if not _has_tls(url):
        raise NoClusterError(f"the gateway {url} is not an https URL, so your token would not be encrypted; use https://")
    if not token:
        raise NoClusterError(
            "the gateway requires a token: pass token=, or set KRUNTIMES_TOKEN; "
            "you can create one with `kubectl create token SERVICEACCOUNT`"
        )
    identity = StoredIdentity(Entry(Path(), {"token": token}))
    trusted = Path(ca).read_bytes() if ca else None
    return Server(url.rstrip("/"), ClientTls(lambda: trusted, identity), identity.headers, identity, proxy=True)


def _service_account(env: Mapping[str, str]) -> Selection:
    """Describes the address, token and namespace that Kubernetes provides to a Pod as if they were a kubeconfig."""
    host, port = env.get("KUBERNETES_SERVICE_HOST"), env.get("KUBERNETES_SERVICE_PORT") or "443"
    token, namespace_file = SERVICE_ACCOUNT / "token", SERVICE_ACCOUNT / "namespace"
    if not host or not token.is_file():
        raise NoClusterError(
            f"no cluster is configured: {env.get('KUBECONFIG') or '~/.kube/config'} is missing or has no current context; "
            "set KUBECONFIG, or pass gateway= and token= (or set KRUNTIMES_GATEWAY and KRUNTIMES_TOKEN)"
        )
    cluster = {"server": f"https://{f'[{host}]' if ':' in host else host}:{port}", "certificate-authority": "ca.crt"}
    namespace = env.get("POD_NAMESPACE") or (namespace_file.read_text().strip() if namespace_file.exists() else "")
    return Selection("", Entry(token, cluster), Entry(token, {"tokenFile": "token"}), namespace or "default")


def _api_server(selection: Selection, env: Mapping[str, str]) -> Server:
    cluster = selection.cluster
    url = _checked_url(cluster.fields["server"], f"the server in the kubeconfig {cluster.file}")
    # Like kubectl, send no credentials to a server without TLS, such as `kubectl proxy`.
    identity = _identity(selection) if _has_tls(url) else Identity()
    tls = ClientTls(
        lambda: cluster.read("certificate-authority"),
        identity,
        server_name=cluster.text("tls-server-name"),
        insecure=bool(cluster.get("insecure-skip-tls-verify", bool)),
    )
    proxy = proxy_for(url, cluster.text("proxy-url"), env)
    return Server(url, tls, identity.headers, identity, impersonation_of(selection.user), proxy)


def _identity(selection: Selection) -> Identity:
    user = selection.user
    stored = StoredIdentity(user)
    found = stored.current()
    if user.get("auth-provider", dict) and found.authorization is None:
        return ProviderIdentity(selection)
    if user.get("exec", dict) is not None and found.authorization is None and found.certificate is None:
        return ExecPlugin(user.child("exec"), selection.cluster)
    return stored


def _has_tls(url: str) -> bool:
    return url.lower().startswith("https://")


def _checked_url(url: str, subject: str) -> str:
    try:
        parts = urlsplit(url)
        if parts.scheme in ("http", "https") and parts.hostname and parts.port != 0:
            return parts._replace(query="", fragment="").geturl().rstrip("/")
    except ValueError:
        pass
    raise NoClusterError(f"{subject} is not an http or https URL: {url}")


def _advertised(target: Endpoints, selection: Selection, env: Mapping[str, str]) -> Server | None:
    """Returns the gateway whose address the cluster publishes, if there is one. This also checks the connection."""
    api = target.api
    assert api is not None
    path = resource_path("kube-public", "configmaps", "kruntimes-gateway", group="v1")
    try:
        with closing(Transport(target, 0)) as transport:
            data = transport.json_once(Request("GET", path)).get("data") or {}
    except TransportError as error:
        raise NoClusterError(f"the cluster at {api.url} cannot be reached: {error.__cause__}; is it running?") from error
    except StatusError as error:
        if error.code == 401:
            raise NoClusterError(f"the cluster at {api.url} rejected your credentials (HTTP 401); log in again") from error
        # The Role that lets users read the address exists only while the gateway is enabled.
        return None
    if "url" not in data:
        return None
    url = _checked_url(data["url"], "the address that the cluster publishes for its gateway")
    if not _has_tls(url):
        return None
    ca = data["ca.crt"].encode() if data.get("ca.crt") else None
    tls = ClientTls(lambda: ca, api.identity, trust_system=data.get("trustSystemCAs") == "true")
    return Server(url, tls, api.headers, api.identity, proxy=proxy_for(url, selection.cluster.text("proxy-url"), env))
