"""The methods of a cluster that open sessions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import aclosing
from typing import Any

from .aio_api import AsyncFeature
from .aio_concurrency import opens, uninterrupted
from .aio_runs import abandon_run, create_run, follow_run
from .aio_session import AsyncSession
from .arguments import checked_env
from .models import Task
from .opening import Opening, warn_waiting


class AsyncSessionMethods(AsyncFeature):
    @opens
    async def open_session(
        self,
        runtime: str,
        *,
        env: Mapping[str, str] | None = None,
        idle_timeout: int = 3600,
        isolated: bool = False,
        open_timeout: float | None = None,
        on_waiting: Callable[[Task], None] = warn_waiting,
    ) -> AsyncSession:
        """Opens a session, which is a sandbox for commands and files, and waits until it is ready.

        The session runs on a warm Pod, or on a dedicated Pod if you set `isolated`. It ends when you leave its
        `with` block, or after `idle_timeout` seconds without an operation. If the session has to wait,
        `on_waiting` is called for each new `reason`; the default logs a warning.

        Raises `SessionOpenTimeoutError` after `open_timeout` seconds, and `SessionEndedError` if the session
        fails to open. An error or an interrupt while you wait cancels the session.
        """
        opening = Opening(open_timeout, on_waiting)
        spec = {
            "runtime": runtime,
            "env": [{"name": name, "value": value} for name, value in checked_env(env or {}).items()],
            "mode": {"session": {"idleTimeoutSeconds": idle_timeout}},
            **({"isolation": "Pod"} if isolated else {}),
        }
        try:
            await self._open(opening, spec)
        except BaseException as error:
            # Otherwise the session would take the next free slot, and nobody would use it.
            if opening.may_exist_after(error):
                await uninterrupted(abandon_run, self._api, opening.name, not opening.was_seen)
            raise
        return AsyncSession(opening.name, self._api)

    async def _open(self, opening: Opening, spec: Mapping[str, Any]) -> None:
        session = await create_run(self._api, "session", spec, opening.key)
        if opening.is_ready(session):
            return
        async with aclosing(follow_run(self._api, "session", opening.name, opening.remaining())) as states:
            async for session in states:
                if opening.is_ready(session):
                    return
        raise opening.timeout_error(session)
