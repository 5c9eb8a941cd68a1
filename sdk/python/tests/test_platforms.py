"""The rules for macOS and Windows, as far as Linux can check them."""

import re
from pathlib import Path

import pytest

import kruntimes
from kruntimes.folders import folded_name, is_local_name
from kruntimes.source import _is_executable


def test_no_module_imports_what_windows_lacks() -> None:
    posix_only = re.compile(r"^(import|from) (fcntl|termios|tty|pty|pwd|grp|resource|posix|syslog)\b", re.M)
    assert [file.name for file in Path(kruntimes.__file__).parent.glob("*.py") if posix_only.search(file.read_text("utf-8"))] == []


@pytest.mark.parametrize(("one", "other"), [("README", "readme"), ("caf\u00e9", "CAFE\u0301"), ("Maß", "mass"), ("ας", "ασ")])
def test_names_that_can_be_the_same_file_have_the_same_key(one: str, other: str) -> None:
    assert folded_name(one) == folded_name(other) != folded_name(f"{other}x")


def test_a_short_name_of_another_file_is_rejected_on_windows() -> None:
    names = ("GIT~1", "report~1.txt", "CONIN$", "a~b", "long-name~1.txt", "a~1.html")
    assert [name for name in names if is_local_name(name, "nt")] == ["a~b", "long-name~1.txt", "a~1.html"]


@pytest.mark.parametrize(("content", "expected"), [(b"#!/bin/sh\n", True), (b"\x7fELF", True), (b"# !", False), (b"", False)])
def test_the_content_decides_what_is_executable_on_windows(tmp_path: Path, content: bytes, expected: bool) -> None:
    file = tmp_path / "file"
    file.write_bytes(content)
    assert (_is_executable(file, file.stat(), "win32"), _is_executable(file, file.stat(), "linux")) == (expected, False)
