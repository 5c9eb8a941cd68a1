"""The parts of a session that only Python has, such as threads, interrupts and file objects."""

import asyncio
import io
import os
import signal
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from kruntimes import OperationFailedError, Session, SessionEndedError, StatusError, connect, connect_async
from kruntimes.folders import is_local_name


@pytest.fixture(scope="module")
def session() -> Iterator[Session]:
    with connect() as cluster, cluster.open_session("bash") as opened:
        yield opened


def test_the_example_lists_and_stops_a_server() -> None:
    command = [sys.executable, str(Path(__file__).parent.parent / "examples/processes.py")]
    assert subprocess.check_output(command, text=True) == "web exec python3 -u -m http.server -b 127.0.0.1 0\n143\n"


def test_the_asyncio_example_uses_a_sandbox() -> None:
    command = [sys.executable, str(Path(__file__).parent.parent / "examples/sandbox.py")]
    assert subprocess.check_output(command, text=True) == "1\n2\n3\n12\n"


@pytest.mark.parametrize("content", [{"name": "Ada"}, {}, {"a", "b"}, [1, 2], 17, Path("file")])
def test_an_object_is_rejected_instead_of_being_written_in_part(session: Session, content: Any) -> None:
    with pytest.raises(TypeError, match="pass a string, bytes"):
        session.write_file("object", content)
    with pytest.raises(TypeError, match="pass a string, bytes"):
        session.exec("cat", input=content)
    assert not session.exists("object")


def test_an_object_in_place_of_a_name_is_explained(session: Session) -> None:
    invalid: Any = session
    with connect() as cluster:
        with pytest.raises(TypeError, match="pass the object's `name`"):
            cluster.join_session(invalid)
        with pytest.raises(TypeError, match="pass the object's `name`"):
            cluster.open_session("bash", snapshot=invalid)
        with pytest.raises(TypeError, match=r"labels\['user'\]"):
            cluster.open_session("bash", labels={"user": invalid})
        with pytest.raises(StatusError, match="join that session"):
            cluster.open_session("bash", name=session.name)


def test_files_and_generators_are_streamed(session: Session) -> None:
    data = os.urandom(1_500_000)
    session.write_file("large", io.BytesIO(data))
    assert b"".join(session.read_stream("large", offset=1)) == data[1:]
    assert session.exec("cat", input=(b"x" * 400_000 for _ in range(3))).stdout == "x" * 1_200_000
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz") as tar:
        tar.addfile(tarfile.TarInfo("empty"))
    session.extract(archive.getvalue(), "unpacked")
    assert [(file.name, file.kind) for file in session.list_files("unpacked", details=True)] == [("empty", "File")]


def test_an_error_of_the_source_keeps_the_old_file(session: Session) -> None:
    def failing() -> Iterator[bytes]:
        yield b"new"
        raise LookupError

    session.write_file("kept", "old")
    with pytest.raises(LookupError):
        session.write_file("kept", failing())
    assert session.read_file("kept") == b"old"


def test_a_background_command_runs_although_nobody_reads_its_output(session: Session) -> None:
    command = session.spawn("head -c 2000000 /dev/zero; echo last", background=True)
    assert command.result().exit_code == 0
    pieces = list(command.output())
    assert pieces[0].after_gap
    assert b"".join(piece.data for piece in pieces).endswith(b"last\n")


def test_one_thread_writes_while_another_reads(session: Session) -> None:
    command = session.spawn("cat", input=True)
    with ThreadPoolExecutor() as pool:
        size = pool.submit(lambda: sum(len(piece.data) for piece in command.output()))
        command.write(bytes(2_000_000))
        command.end()
        assert size.result() == 2_000_000


def test_closing_a_watch_ends_the_loop_of_another_thread(session: Session) -> None:
    session.make_directory("quiet")
    with ThreadPoolExecutor() as pool:
        with session.watch("quiet") as watch:
            events = pool.submit(lambda: list(watch))
        assert events.result() == []


def test_a_mistake_fails_only_its_own_call(session: Session) -> None:
    command = session.spawn("sleep 600", background=True)
    with pytest.raises(OperationFailedError, match="is not valid"):
        session.attach("not an ID")
    with pytest.raises(ValueError, match="terminal size"):
        command.resize({"columns": 0, "rows": 1})
    with pytest.raises(TypeError, match="input=True"):
        command.write("x")
    session.signal(command.id, signal.SIGKILL)
    assert command.result().signal == "SIGKILL"


def test_cancelling_a_task_cancels_its_command_and_disconnecting_fails_the_others() -> None:
    async def work() -> None:
        async with connect_async() as cluster, cluster.open_session("bash") as session:
            sleeping = asyncio.create_task(session.exec("sleep 600"))
            while not await session.list_processes():
                pass
            sleeping.cancel()
            # This command waits in the queue until the first one has stopped.
            assert (await session.exec("echo next")).stdout == "next\n"
            server = await session.spawn("sleep 600", background=True)
            await session.disconnect()
            with pytest.raises(SessionEndedError, match="closed its connection"):
                await server.result()

    asyncio.run(work())


def test_many_files_make_the_round_trip_and_a_loop_is_skipped(session: Session, tmp_path: Path) -> None:
    (tmp_path / "in").mkdir()
    for n in range(40):
        (tmp_path / "in" / f"é{n}").write_text(str(n))
    (tmp_path / "in" / "loop").symlink_to(".")
    assert [Path(entry.path).name for entry in session.upload_folder(tmp_path / "in", "many").skipped] == ["loop"]
    assert session.download_folder("many", tmp_path / "out").file_count == 40
    assert {file.name: file.read_text() for file in (tmp_path / "out").iterdir()} == {f"é{n}": str(n) for n in range(40)}


def test_a_name_from_a_session_cannot_refer_to_another_directory() -> None:
    assert [name for name in ("", ".", "..", "../a", "/a", "a\0", "..a") if is_local_name(name, "posix")] == ["..a"]
    assert [name for name in ("..\\a", "C:a", "NUL.txt", "a.", "a.txt") if is_local_name(name, "nt")] == ["a.txt"]
