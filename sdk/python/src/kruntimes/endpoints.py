"""Finds the cluster's endpoints and the credentials for them."""

from __future__ import annotations

import os
import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass

import httpx

from .errors import NotConfiguredError

Headers = Callable[[], Mapping[str, str]]
"""Called before each request, so that tokens can be renewed."""


@dataclass(frozen=True)
class Server:
    """The URL of a server, with its TLS settings and credentials."""

    url: str
    verify: ssl.SSLContext | bool
    headers: Headers


@dataclass(frozen=True)
class Endpoints:
    """The gateway and the API server of a cluster, of which at least one is known, and the default namespace."""

    known_gateway: Server | None
    api: Server | None
    namespace: str

    @property
    def gateway(self) -> Server:
        if self.known_gateway is None:
            raise NotConfiguredError("the cluster has no Runtime Gateway: install the Helm chart with gateway.enabled=true")
        return self.known_gateway


def find(
    gateway: str | None,
    token: str | None,
    ca: str | None,
    namespace: str | None,
    kubeconfig: str | None,
    context: str | None,
) -> Endpoints:
    """Reads the configuration from the arguments, then from environment variables, then from the kubeconfig."""
    gateway = gateway or os.environ.get("KRUNTIMES_GATEWAY")
    token = token or os.environ.get("KRUNTIMES_TOKEN")
    ca = ca or os.environ.get("KRUNTIMES_CA")
    if gateway is not None:
        if token is None:
            raise NotConfiguredError(
                "the gateway requires a token: pass token=, or set KRUNTIMES_TOKEN; "
                "you can create one with `kubectl create token SERVICEACCOUNT`"
            )
        headers = {"authorization": f"Bearer {token}"}
        server = Server(gateway.rstrip("/"), _trusting(ca, None), lambda: headers)
        return Endpoints(server, None, namespace or "default")
    return _by_kubeconfig(kubeconfig, context, namespace)


def _by_kubeconfig(kubeconfig: str | None, context: str | None, namespace: str | None) -> Endpoints:
    try:
        from kubernetes import client, config
        from kubernetes.config.config_exception import ConfigException
    except ImportError:
        raise NotConfiguredError(
            "no cluster is configured: pass gateway= and token= (or set KRUNTIMES_GATEWAY and KRUNTIMES_TOKEN), "
            "or install kruntimes[kubeconfig] to use a kubeconfig"
        ) from None
    settings = client.Configuration()
    try:
        config.load_kube_config(kubeconfig, context, settings)
        _, current = config.list_kube_config_contexts(kubeconfig)
    except ConfigException as error:
        raise NotConfiguredError(
            f"could not load a kubeconfig ({error}): set KUBECONFIG, or pass gateway= and token="
        ) from error
    if context is not None:
        contexts, _ = config.list_kube_config_contexts(kubeconfig)
        current = next(one for one in contexts if one["name"] == context)

    def headers() -> Mapping[str, str]:
        # Renews tokens that have expired.
        return {one["key"]: one["value"] for one in settings.auth_settings().values() if one["value"]}

    trust = _trusting(settings.ssl_ca_cert, settings) if settings.verify_ssl else False
    api = Server(settings.host.rstrip("/"), trust, headers)
    return Endpoints(
        _advertised(api, settings), api, namespace or current.get("context", {}).get("namespace") or "default"
    )


def _advertised(api: Server, settings: object) -> Server | None:
    """Returns the gateway whose address the cluster publishes, if there is one."""
    path = "/api/v1/namespaces/kube-public/configmaps/kruntimes-gateway"
    try:
        answer = httpx.get(f"{api.url}{path}", headers=dict(api.headers()), verify=api.verify)
    except httpx.TransportError as error:
        raise NotConfiguredError(f"the cluster at {api.url} cannot be reached: {error}; is it running?") from error
    # The Role that lets users read the address exists only while the gateway is enabled.
    if answer.status_code not in (200, 403, 404):
        raise NotConfiguredError(
            f"could not read the gateway address from the cluster at {api.url} (HTTP {answer.status_code}): "
            "log in again, or pass gateway= and token="
        )
    data = answer.json().get("data")
    if not data or "url" not in data:
        return None
    trust = _trusting(None, settings, data.get("ca.crt"))
    if data.get("trustSystemCAs") == "true":
        trust.load_default_certs()
    return Server(data["url"].rstrip("/"), trust, api.headers)


def _trusting(ca: str | None, settings: object, authority: str | None = None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=ca, cadata=authority)
    cert = getattr(settings, "cert_file", None)
    if cert:
        context.load_cert_chain(cert, getattr(settings, "key_file", None))
    return context
