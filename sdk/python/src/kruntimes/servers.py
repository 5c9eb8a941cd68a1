"""The servers that a client talks to."""

from __future__ import annotations

import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Literal

from .credentials import Identity
from .errors import NoGatewayError


@dataclass(frozen=True)
class Server:
    """The URL of a server, with its TLS settings and credentials."""

    url: str
    verify: ssl.SSLContext | bool
    headers: Callable[[], Mapping[str, str]]
    """Called before each request, so that tokens can be renewed."""
    identity: Identity = field(default_factory=Identity)
    """The source of the credentials in `verify` and `headers`."""
    impersonation: tuple[tuple[str, str], ...] = ()
    proxy: str | Literal[True] | None = field(default=None, repr=False)
    """True leaves the choice to httpx and websockets, which also read `ALL_PROXY` and the system's settings."""


@dataclass(frozen=True)
class Endpoints:
    """The gateway and the API server of a cluster, of which at least one is known, and the default namespace."""

    known_gateway: Server | None
    api: Server | None
    namespace: str

    @property
    def has_gateway(self) -> bool:
        """The gateway cannot impersonate, so it would act with the full permissions of the real user."""
        return self.known_gateway is not None and not self._impersonates

    @property
    def gateway(self) -> Server:
        if self._impersonates:
            raise NoGatewayError(
                "this request needs the gateway, which cannot impersonate users: "
                "remove `as` from the kubeconfig, or use a token of the target user"
            )
        if self.known_gateway is None:
            raise NoGatewayError("the cluster has no Runtime Gateway: install the Helm chart with gateway.enabled=true")
        return self.known_gateway

    @property
    def _impersonates(self) -> bool:
        return self.api is not None and bool(self.api.impersonation)
