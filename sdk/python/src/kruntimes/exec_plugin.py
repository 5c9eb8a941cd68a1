"""Runs a credential plugin as kubectl does (`plugin/pkg/client/auth/exec` in client-go)."""

from __future__ import annotations

import base64
import json
import math
import os
import re
import shutil
import subprocess
import threading
from datetime import datetime
from time import time
from typing import Any

from .credentials import Credentials, Identity, bearer
from .errors import NoClusterError
from .kubeconfig import Entry

TIMEOUT = 600
"""How many seconds a plugin may take. It may wait for the user to log in with a browser."""
CLUSTER_FIELDS = ("server", "tls-server-name", "insecure-skip-tls-verify", "proxy-url", "disable-compression")


class ExecPlugin(Identity):
    """The credentials are cached until they expire or are rejected. Concurrent requests share one run of the plugin."""

    def __init__(self, plugin: Entry, cluster: Entry) -> None:
        command = plugin.text("command")
        if command is None:
            raise plugin.invalid("the credential plugin has no command")
        self._command = command
        self._plugin = plugin
        self._cluster = cluster
        self._lock = threading.Lock()
        self._cached = Credentials()
        self._expires = -math.inf

    def may_block(self) -> bool:
        return time() >= self._expires

    def current(self) -> Credentials:
        with self._lock:
            if self.may_block():
                self._cached, self._expires = self._parse(self._run())
            return self._cached

    def reject(self, used: Credentials) -> None:
        if used is self._cached:
            self._expires = -math.inf

    @property
    def _api_version(self) -> str:
        return self._plugin.text("apiVersion") or "client.authentication.k8s.io/v1beta1"

    def _run(self) -> bytes:
        plugin, interactive = self._plugin, self._is_interactive()
        spec = {"interactive": interactive, **({"cluster": self._cluster_info()} if plugin.get("provideClusterInfo", bool) else {})}
        info = {"apiVersion": self._api_version, "kind": "ExecCredential", "spec": spec}
        added = {one.text("name") or "": one.text("value") or "" for one in plugin.children("env")}
        # The search uses this process's PATH, not the plugin's.
        program = str(plugin.file.parent / self._command) if os.path.dirname(self._command) else shutil.which(self._command)
        if program is not None and os.name == "nt":
            program = next(filter(os.path.isfile, (program + end for end in (".com", ".exe", ".bat", ".cmd"))), program)
        if program is None or not os.path.exists(program):
            raise self._failed(f"was not found\n{plugin.text('installHint') or ''}".strip())
        try:
            done = subprocess.run(
                [program, *plugin.texts("args")],
                env={**os.environ, **added, "KUBERNETES_EXEC_INFO": json.dumps(info)},
                stdin=None if interactive else subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                timeout=TIMEOUT,
            )
        except subprocess.TimeoutExpired:
            raise self._failed(f"did not finish within {TIMEOUT} seconds") from None
        except (OSError, ValueError) as error:
            raise self._failed(f"cannot be started: {error}") from error
        if done.returncode != 0:
            raise self._failed(f"ended with exit code {done.returncode}")
        return done.stdout

    def _parse(self, output: bytes) -> tuple[Credentials, float]:
        try:
            printed = json.loads(output)
            version, status = printed.get("apiVersion"), printed["status"]
            fields = ("token", "clientCertificateData", "clientKeyData", "expirationTimestamp")
            token, certificate, key, expires = ((status.get(name) or "").strip() for name in fields)
            # Python 3.10 parses neither the Z nor nanoseconds.
            until = datetime.fromisoformat(re.sub(r"\.\d+", "", expires).replace("Z", "+00:00")).timestamp() if expires else math.inf
        except (ValueError, KeyError, AttributeError):
            raise self._failed("did not print a valid ExecCredential with a status as JSON") from None
        if version != self._api_version:
            raise self._failed(f"returned apiVersion {version}, but the kubeconfig specifies {self._api_version}")
        if bool(certificate) != bool(key):
            raise self._failed("returned only a certificate or only a key, but both are required")
        if not token and not certificate:
            raise self._failed("returned neither a token nor a certificate")
        return Credentials(bearer(token) if token else None, f"{certificate}\n{key}\n".encode() if key else None), until

    def _is_interactive(self) -> bool:
        mode = self._plugin.text("interactiveMode") or "IfAvailable"
        if mode not in ("Never", "IfAvailable", "Always"):
            raise self._plugin.invalid(f"interactiveMode must be Never, IfAvailable or Always, not {mode}")
        if mode == "Always" and not os.isatty(0):
            raise self._failed("is interactive, but standard input is not a terminal")
        return mode != "Never" and os.isatty(0)

    def _cluster_info(self) -> dict[str, Any]:
        info = {name: value for name, value in self._cluster.fields.items() if name in CLUSTER_FIELDS and value}
        if ca := self._cluster.read("certificate-authority"):
            info["certificate-authority-data"] = base64.b64encode(ca).decode()
        for extension in self._cluster.children("extensions"):
            if extension.text("name") == "client.authentication.k8s.io/exec":
                info["config"] = extension.fields.get("extension")
        return info

    def _failed(self, problem: str) -> NoClusterError:
        return NoClusterError(f"the credential plugin {self._command} {problem}")
