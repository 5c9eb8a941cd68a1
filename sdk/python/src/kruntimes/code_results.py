"""The results of the code interpreter, and how they are assembled from its events. No I/O."""

from __future__ import annotations

import base64
import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from .models import CodeError, CodeTable

MAX_OUTPUT_BYTES = 64 * 1024 * 1024
"""The maximum size of the output and the results of one call."""


@dataclass(frozen=True)
class CodeResult:
    """A value that the code displayed or ended with. A field is `None` if the value does not have that format."""

    is_last_value: bool
    """True for the value of the last expression, and false for a displayed value such as a plot."""
    text: str | None
    """The value as plain text."""
    html: str | None = field(repr=False)
    """The value as HTML. It comes from the code, so sanitize it before you show it in a page."""
    markdown: str | None = field(repr=False)
    """The value as Markdown."""
    svg: str | None = field(repr=False)
    """The value as an SVG image. It comes from the code, and can contain scripts."""
    png: bytes | None = field(repr=False)
    """The bytes of a PNG image."""
    jpeg: bytes | None = field(repr=False)
    """The bytes of a JPEG image."""
    json: Any = field(repr=False)
    """The parsed `application/json` format."""
    table: CodeTable | None = field(repr=False)
    """The first rows of a pandas DataFrame or Series."""
    formats: dict[str, str] = field(repr=False)
    """Every format, by media type. Binary formats are in Base64."""


@dataclass(frozen=True)
class CodeExecution:
    """The outcome of `run_code()`, whether the code succeeded or raised an error."""

    stdout: str
    """The standard output of the code and its subprocesses."""
    stderr: str
    """The standard error of the code and its subprocesses."""
    results: tuple[CodeResult, ...]
    """The displayed values and the last value, in order."""
    text: str | None
    """The value of the last expression as plain text, if there is one."""
    error: CodeError | None
    """The error that the code raised, if any."""
    execution_count: int
    """The number of calls that the interpreter has run, including this one."""


class Collector:
    """Collects the events of one call."""

    def __init__(self) -> None:
        self._output: dict[str, list[str]] = {"stdout": [], "stderr": []}
        self._parts: dict[str, list[str]] = {}
        self._results: list[CodeResult] = []
        self._error: CodeError | None = None
        self._size = 0

    def take(self, data: bytes) -> Iterator[tuple[str, Any]]:
        """Yields `("stdout", text)`, `("stderr", text)` or `("result", result)` for the events in a payload."""
        self._size += len(data)
        if self._size > MAX_OUTPUT_BYTES:
            raise ValueError(
                f"the code produced more than {MAX_OUTPUT_BYTES} bytes of output and was interrupted; "
                "write large data to a file"
            )
        for event in map(json.loads, data.splitlines()):
            if event["type"] == "text":
                self._output[event["stream"]].append(event["text"])
                yield event["stream"], event["text"]
            elif event["type"] == "part":
                self._parts.setdefault(event["format"], []).append(event["text"])
            elif event["type"] == "error":
                self._error = CodeError.from_json(event["error"])
            elif event["type"] == "result":
                self._results.append(_result_of(event, {name: "".join(parts) for name, parts in self._parts.items()}))
                self._parts = {}
                yield "result", self._results[-1]

    def text(self, stream: str) -> str:
        return "".join(self._output[stream])

    def execution(self, count: int) -> CodeExecution:
        text = next((result.text for result in reversed(self._results) if result.is_last_value), None)
        return CodeExecution(self.text("stdout"), self.text("stderr"), tuple(self._results), text, self._error, count)


def _result_of(event: Mapping[str, Any], formats: dict[str, str]) -> CodeResult:
    def decoded(name: str, decode: Any) -> Any:
        # The code may label any text with any format. Invalid text stays available in `formats`.
        try:
            return decode(formats[name])
        except (KeyError, ValueError, RecursionError):
            return None

    return CodeResult(
        is_last_value=event["isLastValue"],
        text=formats.get("text/plain"),
        html=formats.get("text/html"),
        markdown=formats.get("text/markdown"),
        svg=formats.get("image/svg+xml"),
        png=decoded("image/png", base64.b64decode),
        jpeg=decoded("image/jpeg", base64.b64decode),
        json=decoded("application/json", json.loads),
        table=CodeTable.from_json(event["table"]) if "table" in event else None,
        formats=formats,
    )
