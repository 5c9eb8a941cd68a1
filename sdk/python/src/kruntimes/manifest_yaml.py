"""Reads YAML like krt, so that strings such as `1.10`, `NO` and `2026-01-01` keep the text that was typed.

The rules are in sdk/typescript/definitions/as-written.ts. This module has no schemas, so it recognizes fields by their names.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Literal

import yaml

Reading = Literal["typed", "text", "any"]
"""A scalar is read as in YAML 1.1, as the string that was typed, or as in YAML 1.2."""

TAG = "tag:yaml.org,2002:"
MAX_BYTES = 3 * 1024 * 1024
MAX_WRITTEN_NODES = 250_000
"""PyYAML needs up to a kilobyte of memory for each node."""
MAX_NODES = 1_000_000
"""Nested aliases could otherwise take exponential time."""

TEXT_FIELDS = {"args", "command", "default", "description", "id", "key", "message", "name", "needs", "options", "path", "run", "value"}
TEXT_MAPS = {"annotations", "data", "env", "inputs", "labels", "outputs", "stringData", "with"}
FREE_FIELDS = {"concurrency", "container", "matrix", "on", "services"}


def parse_documents(content: bytes) -> Iterator[Any]:
    """Raises `yaml.YAMLError`, `ValueError` or `RecursionError`."""
    if len(content) > MAX_BYTES:
        raise ValueError("the file is larger than 3 MiB; split it into several files")
    reader = _Reader()
    for node in yaml.compose_all(content, _LimitedLoader):
        yield reader.value(node, "", "typed")


class _LimitedLoader(yaml.SafeLoader):
    _nodes = 0

    def compose_node(self, parent: yaml.Node | None, index: Any) -> yaml.Node:
        self._nodes += 1
        if self._nodes > MAX_WRITTEN_NODES:
            raise ValueError(f"the file has more than {MAX_WRITTEN_NODES:,} values; split it into several files")
        return super().compose_node(parent, index)


class _Reader:
    def __init__(self) -> None:
        self._constructor = yaml.SafeLoader("")
        self._nodes = 0

    def value(self, node: yaml.Node, field: str, reading: Reading) -> Any:
        self._nodes += 1
        if self._nodes > MAX_NODES:
            raise ValueError(f"the file has more than {MAX_NODES} values after its aliases are expanded")
        if not node.tag.startswith(TAG):
            raise ValueError(f"line {node.start_mark.line + 1}: unknown tag {node.tag}")
        if isinstance(node, yaml.SequenceNode):
            return [self.value(item, "", reading) for item in node.value]
        if isinstance(node, yaml.MappingNode):
            return self._mapping(node, field, reading)
        return self._scalar(node, reading)

    def _mapping(self, node: yaml.Node, field: str, reading: Reading) -> dict[str, Any]:
        merged: dict[str, Any] = {}
        members: dict[str, Any] = {}
        for key, child in node.value:
            if not isinstance(key, yaml.ScalarNode) or key.value in members:
                raise ValueError(f"line {key.start_mark.line + 1}: keys must be unique strings")
            if key.tag != f"{TAG}merge":
                members[key.value] = self._member(key.value, child, field, reading)
                continue
            for base in child.value if isinstance(child, yaml.SequenceNode) else [child]:
                if not isinstance(base, yaml.MappingNode):
                    raise ValueError(f"line {key.start_mark.line + 1}: only maps can be merged")
                merged = self.value(base, field, reading) | merged
        return merged | members

    def _member(self, name: str, node: yaml.Node, parent: str, reading: Reading) -> Any:
        if reading == "any":
            return self.value(node, "", "any")
        # The user chooses the keys of these maps, so they are not field names.
        if parent == "jobs":
            return self.value(node, "", "typed")
        if parent in TEXT_MAPS:
            return "" if node.value == "" else self.value(node, "", "text")
        if name in FREE_FIELDS:
            return self.value(node, name, "any")
        return self.value(node, name, "text" if name in TEXT_FIELDS else "typed")

    def _scalar(self, node: yaml.Node, reading: Reading) -> Any:
        kind = node.tag.removeprefix(TAG)
        text: str = node.value
        if kind == "null":
            return None
        # Unlike kubectl, PyYAML knows timestamps and base-60 numbers.
        if kind not in ("bool", "int", "float") or ":" in text or reading == "text":
            return text
        if reading == "any" and not re.fullmatch(r"true|false|-?(0|[1-9]\d{0,14})(\.\d*[1-9])?", text, re.IGNORECASE):
            return text
        return self._constructor.construct_object(node)
