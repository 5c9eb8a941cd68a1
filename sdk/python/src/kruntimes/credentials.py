"""The credentials of a kubeconfig user, with the precedence that kubectl gives them."""

from __future__ import annotations

import base64
import os
from dataclasses import dataclass
from urllib.parse import quote

from .errors import NoClusterError
from .kubeconfig import Entry, Selection


@dataclass(frozen=True, repr=False)
class Credentials:
    authorization: str | None = None
    certificate: bytes | None = None
    """A client certificate followed by its key, in PEM format."""


class Identity:
    """The source of a client's credentials. This base class has none."""

    def current(self) -> Credentials:
        return Credentials()

    def may_block(self) -> bool:
        """Whether `current` has to wait for another program."""
        return False

    def reject(self, used: Credentials) -> None:
        """Reports that a server responded with 401, so that `current` does not return cached credentials again."""

    def headers(self) -> dict[str, str]:
        authorization = self.current().authorization
        return {} if authorization is None else {"authorization": authorization}


class StoredIdentity(Identity):
    """A token, a password or a certificate. Files are read for each request, because they are replaced when they rotate."""

    def __init__(self, user: Entry) -> None:
        self._user = user

    def current(self) -> Credentials:
        return Credentials(self._authorization(), self._certificate())

    def _authorization(self) -> str | None:
        token = self._user.text("token")
        try:
            token = (self._user.read("tokenFile") or b"").decode(errors="replace").strip() or token
        except NoClusterError:
            if token is None:
                raise
        if token is not None:
            return bearer(token)
        login = f"{self._user.text('username') or ''}:{self._user.text('password') or ''}"
        return None if login == ":" else f"Basic {base64.b64encode(login.encode()).decode()}"

    def _certificate(self) -> bytes | None:
        certificate = self._user.read("client-certificate")
        if certificate is None:
            return None
        key = self._user.read("client-key")
        if key is None:
            raise self._user.invalid("a client certificate requires client-key or client-key-data")
        return certificate + b"\n" + key


class ProviderIdentity(StoredIdentity):
    """A user with an `auth-provider`, such as `oidc`. The Kubernetes client library implements these providers."""

    def __init__(self, selection: Selection) -> None:
        super().__init__(selection.user)
        self._selection = selection
        self._token: str | None = None

    def may_block(self) -> bool:
        return self._token is None

    def reject(self, used: Credentials) -> None:
        self._token = None

    def _authorization(self) -> str | None:
        self._token = self._token or self._load()
        return self._token

    def _load(self) -> str | None:
        try:
            from kubernetes import client, config
        except ImportError:
            raise self._user.invalid("its auth-provider requires the package kruntimes[kubeconfig]") from None
        settings = client.Configuration()
        try:
            config.load_kube_config(os.pathsep.join(map(str, self._selection.files)), self._selection.context, settings)
        except Exception as error:
            raise self._user.invalid(f"its auth-provider failed: {error}") from error
        return next((str(one["value"]) for one in settings.auth_settings().values() if one["value"]), None)


def bearer(token: str) -> str:
    token = token.strip()
    # An HTTP library would quote the token in its error message.
    if not (token.isascii() and token.isprintable()):
        raise NoClusterError("the token contains a line break or another character that is not allowed in a header")
    return f"Bearer {token}"


def impersonation_of(user: Entry) -> tuple[tuple[str, str], ...]:
    """Returns the headers for a user's `as`, `as-uid`, `as-groups` and `as-user-extra`."""
    name, uid, extra = user.text("as"), user.text("as-uid"), user.child("as-user-extra")
    headers = [("impersonate-uid", uid)] if uid else []
    headers += [("impersonate-group", group) for group in user.texts("as-groups")]
    for key in extra.fields:
        # The API server decodes % escapes in these names.
        escaped = quote(str(key), safe="!#$&'*+^`|")
        headers += [(f"impersonate-extra-{escaped}", value) for value in extra.texts(key)]
    if name is None and headers:
        raise user.invalid("as-uid, as-groups and as-user-extra require the field as, with the user to impersonate")
    return () if name is None else (("impersonate-user", name), *headers)
