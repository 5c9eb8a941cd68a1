import asyncio
import base64
import hashlib
import io
import os
import subprocess
import tarfile
from pathlib import Path
from typing import Any

import pytest

from kruntimes.code import read_code
from kruntimes.source import SourceFolderError, async_source_of, pack_folder, read_artifact, source_of


def write(root: Path, *paths: str, text: str = "") -> Path:
    for path in paths:
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)
    return root


def test_an_archive_depends_only_on_paths_contents_and_executable_bits(tmp_path: Path) -> None:
    write(tmp_path, "run", "lib/é.py", text="x")
    (tmp_path / "run").chmod(0o700)
    archive = pack_folder(tmp_path).archive
    with tarfile.open(fileobj=io.BytesIO(archive)) as unpacked:
        assert [(entry.name, entry.mode) for entry in unpacked] == [("lib/é.py", 0o644), ("run", 0o755)]
    os.utime(tmp_path / "run", (1000, 1000))
    write(tmp_path, ".env", ".git/HEAD", "node_modules/a", "py/pyvenv.cfg")
    again = pack_folder(tmp_path)
    assert again.archive == archive
    assert [path for path, _ in again.left_out] == [".env", ".git", "node_modules", "py"]


@pytest.mark.parametrize("folder", ["", "api", "api/v1"])
def test_a_folder_of_a_repository_has_the_files_that_git_would_add(tmp_path: Path, folder: str) -> None:
    write(tmp_path, ".gitignore", text="*.log\n/top\nbuild/\napi/v1/secret\n**/cache/*\n!**/cache/keep\n")
    write(tmp_path, "api/.gitignore", text="!keep.log\n/local\n")
    write(tmp_path, "top", "a.log", "build/a", "api/top", "api/build", "api/keep.log", "api/b.log", "api/local")
    write(tmp_path, "api/v1/local", "api/v1/secret", "api/v1/cache/a", "api/v1/cache/keep")
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    command = ["git", "ls-files", "-o", "--exclude-per-directory=.gitignore"]
    listed = subprocess.check_output(command, cwd=tmp_path / folder, text=True)
    assert sorted(pack_folder(tmp_path / folder).files) == sorted(listed.split())


@pytest.mark.parametrize(
    ("target", "why"),
    [("../outside", "outside the folder"), ("missing", "does not exist"), (".", "contains it")],
)
def test_an_unsafe_symbolic_link_is_rejected(tmp_path: Path, target: str, why: str) -> None:
    root = write(tmp_path, "outside", "app/a", "app/.env") / "app"
    (root / "link").symlink_to(target)
    with pytest.raises(SourceFolderError, match=why):
        pack_folder(root)


def test_a_small_folder_is_inline_and_a_large_folder_is_sent_in_parts(tmp_path: Path) -> None:
    received = bytearray()

    def send(request: dict[str, Any]) -> dict[str, Any]:
        if "part" in request:
            received[request["part"]["offset"] :] = base64.b64decode(request["part"]["data"])
        return {"nextOffset": len(received)}

    async def send_async(request: dict[str, Any]) -> dict[str, Any]:
        return send(request)

    small = pack_folder(write(tmp_path, "a"))
    assert source_of(small, send) == {"archive": base64.b64encode(small.archive).decode()}
    (tmp_path / "b").write_bytes(os.urandom(1024 * 1024))
    large = pack_folder(tmp_path)
    source = asyncio.run(async_source_of(large, send_async))
    assert received == large.archive
    assert source == {"upload": {"digest": f"sha256:{hashlib.sha256(received).hexdigest()}", "sizeBytes": len(received)}}


def test_the_handler_of_a_django_project_is_found_or_named_with_a_colon(tmp_path: Path) -> None:
    write(tmp_path, "manage.py", "shop/wsgi.py", "shop/asgi.py")
    assert read_code(tmp_path, "handle", None, None, None).handler == "shop.wsgi.handle"
    assert read_code(tmp_path, "shop.asgi:application", None, None, None).handler == "shop.asgi.application"


def test_uploads_leave_out_secrets_and_report_it(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    write(tmp_path, "main.py", ".ruff_cache/a")
    archive, _ = read_artifact(tmp_path)
    assert caplog.text == ""
    write(tmp_path, ".secrets", "env/conda-meta/history")
    assert read_artifact(tmp_path)[0] == archive
    assert ".secrets (may contain secrets); env (virtual environment)" in caplog.text
