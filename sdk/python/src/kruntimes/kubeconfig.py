"""Reads and merges kubeconfig files by the rules of kubectl (`tools/clientcmd` in client-go)."""

from __future__ import annotations

import base64
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from .errors import NoClusterError


@dataclass(frozen=True)
class Entry:
    """A cluster, user or context, and the file that defines it."""

    file: Path
    fields: Mapping[str, Any] = field(repr=False)

    def text(self, name: str) -> str | None:
        """A kubeconfig uses empty strings for unset fields."""
        return self.get(name, str) or None

    def get(self, name: str, kind: type) -> Any:
        """A value of the wrong type is an error, because ignoring a field such as `as` would change who the user is."""
        value = self.fields.get(name)
        if value is not None and not isinstance(value, kind):
            raise self.invalid(f"{name} must be {_KINDS[kind]}")
        return value

    def texts(self, name: str) -> list[str]:
        values: list[Any] = self.get(name, list) or []
        if not all(isinstance(value, str) for value in values):
            raise self.invalid(f"{name} must be a list of strings")
        return values

    def child(self, name: str) -> Entry:
        return Entry(self.file, self.get(name, dict) or {})

    def children(self, name: str) -> list[Entry]:
        values = self.get(name, list) or []
        if not all(isinstance(value, dict) for value in values):
            raise self.invalid(f"{name} must be a list of mappings")
        return [Entry(self.file, value) for value in values]

    def read(self, name: str) -> bytes | None:
        """Returns the field `NAME-data`, or else the current contents of the file that the field `NAME` refers to."""
        data, path = self.text(f"{name}-data"), self.text(name)
        try:
            if data is not None:
                return base64.b64decode(data)
            return None if path is None else (self.file.parent / path).read_bytes()
        except OSError as error:
            raise self.invalid(f"could not read {name}: {error}") from error
        except ValueError as error:
            raise self.invalid(f"{name}{'' if data is None else '-data'} is not valid: {error}") from error

    def invalid(self, reason: str) -> NoClusterError:
        return NoClusterError(f"could not use the kubeconfig {self.file}: {reason}")


_KINDS = {str: "a string", bool: "true or false", list: "a list", dict: "a mapping"}


@dataclass(frozen=True)
class Selection:
    """The entries that a context selects."""

    context: str
    cluster: Entry
    user: Entry
    namespace: str
    files: Sequence[Path] = ()


def find_files(kubeconfig: str | os.PathLike[str] | None, env: Mapping[str, str]) -> list[Path]:
    """Files that do not exist are skipped, unless none of the files in the `kubeconfig` argument exists."""
    listed = os.fspath(kubeconfig) if kubeconfig else env.get("KUBECONFIG") or "~/.kube/config"
    named = dict.fromkeys(Path(os.path.expanduser(one)).absolute() for one in listed.split(os.pathsep) if one)
    files = [one for one in named if one.exists()]
    if kubeconfig and not files:
        raise NoClusterError(f"kubeconfig not found: {listed}")
    return files


def select(files: Sequence[Path], context: str | None) -> Selection | None:
    """The first file that defines a name or sets `current-context` wins. Returns None if no context is selected."""
    configs = [_parse(file) for file in files]
    name = context or next(filter(None, (config.text("current-context") for config in configs)), None)
    if name is None:
        return None
    contexts, clusters, users = (_merge(configs, kind) for kind in ("context", "cluster", "user"))
    if name not in contexts:
        raise NoClusterError(f"the kubeconfig has no context {name}; available contexts: {', '.join(contexts) or 'none'}")
    chosen = contexts[name]
    cluster = clusters.get(chosen.text("cluster") or "")
    if cluster is None or cluster.text("server") is None:
        raise chosen.invalid(f"context {name} does not specify a cluster that has a server")
    user = chosen.text("user")
    # A server without TLS, such as `kubectl proxy`, needs no user.
    if user is not None and user not in users and not cluster.fields["server"].startswith("http://"):
        raise chosen.invalid(f"it has no user {user}")
    anonymous = Entry(cluster.file, {})
    return Selection(name, cluster, users.get(user or "", anonymous), chosen.text("namespace") or "default", files)


def _merge(configs: Sequence[Entry], kind: str) -> dict[str, Entry]:
    merged: dict[str, Entry] = {}
    for config in configs:
        for entry in config.children(f"{kind}s"):
            merged.setdefault(str(entry.fields.get("name", "")), entry.child(kind))
    return merged


def _parse(file: Path) -> Entry:
    import yaml  # programs that use a token or a service account need not load it

    class Loader(yaml.SafeLoader):
        """Keeps a name such as 2024-01-01 a string."""

    Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)
    empty = Entry(file, {})
    try:
        content = file.read_bytes()
        # JSON may be indented with tabs, which PyYAML rejects.
        is_json = content.lstrip().startswith(b'{\n\t')
        value = next(yaml.load_all(content.replace(b"\t", b" ") if is_json else content, Loader), None)
    except OSError as error:
        raise empty.invalid(str(error)) from error
    except (yaml.YAMLError, RecursionError) as error:
        # The library's message quotes the file, which contains credentials.
        mark = getattr(error, "problem_mark", None)
        raise empty.invalid(f"it is not valid YAML{f' at line {mark.line + 1}' if mark else ''}") from None
    if value is not None and not isinstance(value, dict):
        raise empty.invalid("it is not a mapping")
    return Entry(file, value or {})
