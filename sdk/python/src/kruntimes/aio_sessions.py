"""The methods of a cluster that open and find sessions."""

from __future__ import annotations

import uuid
from collections.abc import Callable, Mapping
from contextlib import aclosing
from typing import Any, Literal

from .aio_api import AsyncApi, AsyncFeature
from .aio_concurrency import opens, uninterrupted
from .aio_objects import list_all
from .aio_runs import abandon_run, create_run, follow_run
from .aio_session import AsyncSession
from .aio_snapshots import resume_run
from .aio_timeout import get_session_run
from .arguments import checked_name, duration_of, seconds
from .errors import StatusError
from .lifecycle import UNFINISHED, is_session, require_open, session_info_of
from .models import SessionInfo, Task
from .opening import Opening, session_spec, warn_waiting
from .runs import digest_of, name_for_key, task_of_run
from .settings import Amounts, Variables, with_resources


class _Default(int):
    """Marks a default value, which `spec` can override. None means that there is no limit."""


class _AsyncJoinedSession(AsyncSession):
    async def __aexit__(self, *_: object) -> None:
        await self.disconnect()


class AsyncSessionMethods(AsyncFeature):
    @opens
    async def open_session(
        self,
        runtime: str,
        *,
        name: str | None = None,
        labels: Mapping[str, str] | None = None,
        annotations: Mapping[str, str] | None = None,
        env: Mapping[str, str] | Variables | None = None,
        parallelism: int | None = None,
        isolation: Literal["Pod"] | None = None,
        snapshot: str | None = None,
        pause_on_drain: bool = False,
        timeout_seconds: float | None = None,
        idle_timeout_seconds: int | None = _Default(3600),
        lease_timeout_seconds: int | None = None,
        open_timeout_seconds: float | None = None,
        on_waiting: Callable[[Task], None] = warn_waiting,
        requests: Amounts | None = None,
        limits: Amounts | None = None,
        spec: Mapping[str, Any] | None = None,
    ) -> AsyncSession:
        """Opens a session, which is a sandbox for commands and files, and waits until it is ready.

        The session runs on a shared Pod, or on an isolated Pod if `isolation` is `"Pod"`. It runs `parallelism`
        commands at a time, by default one. Other clients can find it by its `name` or its `labels`. `spec` has
        additional fields for the spec of the session's Run. The session starts with the files of `snapshot`. With
        `pause_on_drain`, it is paused instead of lost when its Pod drains.

        `env`, `requests` and `limits` are the same as for `submit_task`.

        The session ends when you leave its `with` block, after `timeout_seconds`, after `idle_timeout_seconds` without
        an operation, or after `lease_timeout_seconds` without a connected client. None means no limit. If the session
        has to wait, `on_waiting` is called for each new `reason`; the default logs a warning.

        Raises `SessionOpenTimeoutError` after `open_timeout_seconds`, and `SessionEndedError` if the session fails to
        open. An error or an interrupt while you wait cancels the session.
        """
        fields = {
            "runtime": runtime,
            "isolation": isolation,
            "timeout": duration_of("timeout_seconds", timeout_seconds),
        }
        settings = {
            "parallelism": parallelism,
            "idleTimeoutSeconds": idle_timeout_seconds,
            "leaseTimeoutSeconds": lease_timeout_seconds,
            "snapshot": None if snapshot is None else checked_name("snapshot", snapshot),
            "pauseOnDrain": pause_on_drain or None,
        }
        if isinstance(idle_timeout_seconds, _Default) and "idleTimeoutSeconds" in (spec or {}).get("mode", {}).get("session", {}):
            del settings["idleTimeoutSeconds"]
        wanted = session_spec(with_resources(spec, requests, limits), env or {}, fields, settings)
        timeout = seconds("open_timeout_seconds", open_timeout_seconds)
        opening = Opening(timeout, on_waiting, is_new=True)
        key, created = uuid.uuid4().hex, None
        try:
            created = await create_run(self._api, "session", wanted, key, name, labels, annotations)
            await wait_until_ready(self._api, created, opening)
            session = AsyncSession(created.name, self._api)
            # Otherwise the first operation connects, which saves a round trip.
            if "leaseTimeoutSeconds" in wanted["mode"]["session"]:
                await _connect(session)
        except BaseException as error:
            if created is None and isinstance(error, StatusError) and error.reason == "AlreadyExists":
                advice = f"join that session, choose another name, or run `krt delete {name}` if the session has ended"
                raise StatusError(error.code, error.reason, f"{error}; {advice}") from None
            was_rejected = created is None and (
                isinstance(error, TypeError) or (isinstance(error, StatusError) and error.code < 500)
            )
            if not was_rejected:
                # Otherwise the session would take the next free slot, and nobody would use it. Until the server has
                # responded, a name that the caller chose may belong to somebody else's session.
                digest = digest_of([wanted, key]) if created is None and name is not None else None
                await uninterrupted(abandon_run, self._api, name or name_for_key("session", key), created is None, digest)
            raise
        return session

    @opens
    async def join_session(
        self, name: str, *, open_timeout_seconds: float | None = None, on_waiting: Callable[[Task], None] = warn_waiting
    ) -> AsyncSession:
        """Connects to an existing session, and waits if it is still opening.

        Leaving the `with` block only disconnects. To end the session, call `close()`.

        Raises `StatusError` with the code 404 if there is no such session, and `SessionEndedError` if it has ended.
        After `open_timeout_seconds`, this method raises `SessionOpenTimeoutError`, and the session continues to wait.
        """
        opening = Opening(seconds("open_timeout_seconds", open_timeout_seconds), on_waiting)
        run = await get_session_run(self._api, name)
        require_open(run)
        await wait_until_ready(self._api, task_of_run(run), opening)
        session = _AsyncJoinedSession(name, self._api)
        await _connect(session)
        return session

    @opens
    async def resume_session(
        self, name: str, *, open_timeout_seconds: float | None = None, on_waiting: Callable[[Task], None] = warn_waiting
    ) -> AsyncSession:
        """Starts a paused session again with its saved files. If the session is not paused, this method only joins it.

        Leaving the `with` block only disconnects. To end the session, call `close()`.

        Raises `SessionEndedError` if the session has ended, or could not be started and is still paused. After
        `open_timeout_seconds`, this method raises `SessionOpenTimeoutError`, and the session continues to wait.
        """
        await resume_run(self._api, name, Opening(seconds("open_timeout_seconds", open_timeout_seconds), on_waiting))
        return _AsyncJoinedSession(name, self._api)

    async def get_session(self, name: str) -> SessionInfo:
        """Returns the current state of a session, even if it has ended."""
        return session_info_of(await get_session_run(self._api, name))

    async def list_sessions(self, *, labels: Mapping[str, str] | None = None) -> list[SessionInfo]:
        """Lists the sessions that have not ended or been closed, and that have all of these labels, oldest first."""
        runs = await list_all(self._api, "runs", labels, fields=UNFINISHED)
        return [session_info_of(run) for run in runs if is_session(run) and "termination" not in run["spec"]]


async def _connect(session: AsyncSession) -> None:
    try:
        await session._connection.connect()
    except BaseException:
        await uninterrupted(session.disconnect)
        raise


async def wait_until_ready(api: AsyncApi, session: Task, opening: Opening) -> None:
    if opening.is_ready(session):
        return
    async with aclosing(follow_run(api, "session", session.name, opening.remaining())) as states:
        async for session in states:
            if opening.is_ready(session):
                return
    raise opening.timeout_error(session)
