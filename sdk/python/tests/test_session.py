"""Sessions through the gateway of the cluster that `npm run test:python` starts."""

import asyncio
import os
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from kruntimes import (
    CommandResult,
    OperationFailedError,
    Session,
    SessionEndedError,
    SessionOpenTimeoutError,
    Task,
    connect,
    connect_async,
)
from websockets.sync.client import ClientConnection


@pytest.fixture
def session() -> Iterator[Session]:
    with connect() as cluster, cluster.open_session("bash", env={"WHO": "you"}) as opened:
        yield opened


def test_commands_and_files(session: Session) -> None:
    assert session.exec("echo $WHO $A; echo no >&2; exit 3", env={"A": "b"}) == CommandResult(3, "you b\n", "no\n")
    assert [session.exec("cat", input=text, timeout_seconds=60).stdout for text in ("", "short")] == ["", "short"]
    for name, content in {"empty": b"", "large": os.urandom(3_000_000)}.items():
        session.write_file(f"deep/{name}", content)
        assert session.read_file(f"deep/{name}") == content
    assert session.list_files("deep") == ["empty", "large"]


def test_a_failed_operation_leaves_the_session_open(session: Session) -> None:
    with pytest.raises(OperationFailedError) as missing:
        session.read_file("nothing")
    with pytest.raises(OperationFailedError) as timed_out:
        session.exec("sleep 600", timeout_seconds=0.05)
    assert (missing.value.reason, timed_out.value.reason, session.exec(["true"]).exit_code) == ("NotFound", "TimedOut", 0)


def test_a_timeout_keeps_the_output_so_far(session: Session) -> None:
    with pytest.raises(OperationFailedError) as timed_out:
        session.exec("echo before; echo warning >&2; sleep 600", timeout_seconds=3)
    assert (timed_out.value.reason, timed_out.value.stdout, timed_out.value.stderr) == ("TimedOut", "before\n", "warning\n")


def test_a_command_that_cannot_start_has_the_reason(session: Session) -> None:
    result = session.exec(["nosuch"])
    assert (result, result.message) == (CommandResult(127, "", ""), "nosuch was not found")
    assert session.exec("kill -KILL $$").signal == "SIGKILL"


def test_a_command_string_runs_in_bash_or_in_the_given_shell(session: Session) -> None:
    assert [session.exec("echo $0", shell=shell).stdout for shell in (None, "sh")] == ["bash\n", "sh\n"]


def test_a_path_object_works_and_a_wrong_argument_is_named(session: Session) -> None:
    session.write_file(Path("d/a.txt"), "x")
    assert (session.read_file(Path("d/a.txt")), session.list_files(Path("d"))) == (b"x", ["a.txt"])
    invalid: list[dict[str, Any]] = [{"timeout_seconds": "5m"}, {"env": {"A": 1}}]
    for arguments in invalid:
        with pytest.raises(TypeError, match=f"^{next(iter(arguments))}"):
            session.exec("true", **arguments)


def test_an_oversized_command_fails_alone(session: Session) -> None:
    with pytest.raises(OperationFailedError) as large:
        session.exec("#" * 2_000_000)
    assert (large.value.reason, session.exec("true").exit_code) == ("Invalid", 0)


def test_a_command_runs_once_and_whole_over_broken_connections(
    session: Session, monkeypatch: pytest.MonkeyPatch
) -> None:
    receive = ClientConnection.recv
    counts: dict[ClientConnection, int] = {}

    def breaking(connection: ClientConnection, timeout: float | None = None) -> str | bytes:
        counts[connection] = counts.get(connection, 0) + 1
        if counts[connection] == 12:
            with socket.socket(fileno=os.dup(connection.socket.fileno())) as raw:
                raw.shutdown(socket.SHUT_RDWR)
        return receive(connection, timeout)

    monkeypatch.setattr(ClientConnection, "recv", breaking)
    text = "".join(f"{n}\n" for n in range(400_000))
    assert session.exec("echo once >> count; cat", input=text, timeout_seconds=60).stdout == text
    assert session.read_file("count") == b"once\n"
    assert len(counts) > 1


def test_asynchronous_commands_and_the_artifacts_of_a_closed_session(tmp_path: Path) -> None:
    async def work() -> None:
        async with connect_async() as cluster:
            async with await cluster.open_session("bash") as session:
                results = await asyncio.gather(*(session.exec(["echo", str(n)]) for n in range(3)))
                assert [result.stdout for result in results] == ["0\n", "1\n", "2\n"]
                await session.exec("echo kept > $KRUNTIME_ARTIFACTS_DIR/a")
            assert (await cluster.wait_for_task(session.name)).succeeded
            await cluster.download_task_artifact(session.name, "a", tmp_path / "a")
            with pytest.raises(SessionEndedError):
                await session.exec("true")

    asyncio.run(work())
    assert (tmp_path / "a").read_text() == "kept\n"


def test_a_session_on_a_full_runtime_reports_why_and_is_cancelled_when_its_creator_gives_up() -> None:
    waiting: list[Task] = []

    def interrupt(session: Task) -> None:
        waiting.append(session)
        raise KeyboardInterrupt

    with connect() as cluster, ExitStack() as stack:
        with pytest.raises(KeyboardInterrupt):
            for _ in range(100):
                stack.enter_context(cluster.open_session("bash", on_waiting=interrupt))
        assert waiting[0].reason == "InsufficientCapacity"
        assert cluster.wait_for_task(waiting[0].name).phase == "Cancelled"
        with pytest.raises(SessionOpenTimeoutError) as timed_out:
            cluster.open_session("bash", open_timeout_seconds=0.01)
        assert cluster.wait_for_task(str(timed_out.value).split()[1]).phase == "Cancelled"
