"""TLS settings that behave like those of kubectl."""

from __future__ import annotations

import os
import re
import ssl
import tempfile
from collections.abc import Callable
from typing import Any

from .credentials import Identity
from .errors import NoClusterError


class ClientTls(ssl.SSLContext):
    """Uses the current CA and client certificate for each new connection, because both rotate.

    It also applies `server_name`, which httpx would ignore behind a proxy.
    """

    def __new__(cls, *_: Any, **__: Any) -> ClientTls:
        return super().__new__(cls, ssl.PROTOCOL_TLS_CLIENT)

    def __init__(
        self,
        read_ca: Callable[[], bytes | None],
        identity: Identity,
        *,
        server_name: str | None = None,
        insecure: bool = False,
        trust_system: bool = False,
    ) -> None:
        """The system's CAs are trusted if there is no other CA, or in addition to it with `trust_system`."""
        self._read_ca = read_ca
        self._identity = identity
        self._server_name = server_name
        self._insecure = insecure
        self._trust_system = trust_system
        self._cached: tuple[object, ssl.SSLContext] | None = None

    def wrap_socket(self, *args: Any, **options: Any) -> ssl.SSLSocket:
        return self.current().wrap_socket(*args, **{**options, "server_hostname": self._server_name or options["server_hostname"]})

    def wrap_bio(
        self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, server_side: bool = False, server_hostname: Any = None, session: Any = None
    ) -> ssl.SSLObject:
        return self.current().wrap_bio(incoming, outgoing, server_side, self._server_name or server_hostname, session)

    def for_proxy(self) -> ClientTls:
        """kubectl verifies an HTTPS proxy with the cluster's CA, but most proxies have a certificate that the system trusts."""
        return ClientTls(self._read_ca, self._identity, insecure=self._insecure, trust_system=True)

    def current(self) -> ssl.SSLContext:
        files = (None if self._insecure else self._read_ca(), self._identity.current().certificate)
        cached = self._cached
        if cached is None or cached[0] != files:
            cached = self._cached = files, self._build(*files)
        return cached[1]

    def _build(self, ca: bytes | None, certificate: bytes | None) -> ssl.SSLContext:
        # From Python 3.13, `create_default_context` is stricter than Go, and rejects the CAs of many clusters.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        if self._insecure:
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        elif ca is None or self._trust_system:
            context.load_default_certs()
        if ca is not None:
            try:
                context.load_verify_locations(cadata=re.sub(rb"[^\x00-\x7f]", b"", ca).decode())
            except (ssl.SSLError, ValueError) as error:
                raise NoClusterError(f"the certificate authority is not a certificate in PEM format: {error}") from error
        if certificate is not None:
            _load_certificate(context, certificate)
        return context


def _load_certificate(context: ssl.SSLContext, certificate: bytes) -> None:
    """The ssl module reads keys only from files. On Linux, the file stays in memory, so it also works on a read-only disk."""
    try:
        if hasattr(os, "memfd_create"):
            with open(os.memfd_create("client-key"), "wb", buffering=0) as file:
                file.write(certificate)
                return context.load_cert_chain(f"/proc/self/fd/{file.fileno()}", password="")
        with tempfile.TemporaryDirectory() as directory:
            with open(os.path.join(directory, "client.pem"), "wb") as stored:
                stored.write(certificate)
            context.load_cert_chain(stored.name, password="")
    except ssl.SSLError as error:
        raise NoClusterError(f"the client certificate and its key must match, and be in PEM format: {error}") from error
