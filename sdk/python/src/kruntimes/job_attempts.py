"""Finds the attempts of the jobs in which a step ran, including the jobs that called its Workflow."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class Position:
    path: tuple[str, ...]
    attempt: int
    """The attempt of the outermost job."""

    def of_step(self, name: str) -> Position:
        return Position((*self.path, name), self.attempt)


@dataclass(frozen=True)
class Job:
    name: str
    status: Mapping[str, Any]
    caller: Caller | None
    matrix_job: Mapping[str, Any]
    """The status of the matrix job, if this job is one of its instances."""

    @property
    def attempt(self) -> int:
        return int(self.status.get("attempt", 1))

    @property
    def end_times(self) -> dict[int, str]:
        """When the recorded attempts ended, oldest first."""
        # A Retry that repeats a whole matrix moves the attempts of its instances to the matrix job.
        former = [one for instance in self.matrix_job.get("former", []) if instance["id"] == self.name for one in instance["attempts"]]
        attempts = [*former, *self.status.get("attempts", []), {**self.status, "number": self.attempt}]
        return {one["number"]: one["completionTime"] for one in attempts if "completionTime" in one}

    def position(self, attempt: int) -> Position:
        name = self.name if self.attempt == 1 else f"{self.name} (attempt {attempt})"
        if self.caller is None:
            return Position((name,), attempt)
        outer = self.caller.position_at(self.end_times.get(attempt))
        return Position((*outer.path, name), outer.attempt)


@dataclass(frozen=True)
class Caller:
    job: Job
    attempt: int
    called: Mapping[str, Any]

    @property
    def is_continued(self) -> bool:
        continued_name = self.job.status.get("opened", {}).get("call", {}).get("name")
        return bool(self.called.get("status", {}).get("attempt", 1) > 1 or continued_name == self.called["metadata"]["name"])

    def position_at(self, end_time: str | None) -> Position:
        """A Retry can continue the called run, whose work then belongs to the attempt in which it ended."""
        if end_time is None or not self.is_continued:
            return self.job.position(self.attempt)
        attempts = (number for number, time in self.job.end_times.items() if end_time <= time)
        return self.job.position(next(attempts, self.attempt))
