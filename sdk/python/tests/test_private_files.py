"""The warning about the ignored files among a Batch's input files."""

import subprocess
from pathlib import Path

import pytest
from kruntimes.private_files import warn_about_private_files


def test_a_warning_names_ignored_files_and_links_to_them(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    subprocess.run(["git", "init", "--quiet", str(tmp_path)], check=True)
    (tmp_path / ".gitignore").write_text("*.pem\n")
    folder = tmp_path / "a"
    folder.mkdir()
    for name in ("main.py", "key.pem", ".env"):
        (folder / name).touch()
    (folder / "link").symlink_to("key.pem")
    warn_about_private_files(folder, ["main.py"])
    warn_about_private_files(folder, ["main.py", "key.pem", ".env", "link"])
    assert [message.partition(": ")[2] for message in caplog.messages] == [".env, key.pem, link"]
