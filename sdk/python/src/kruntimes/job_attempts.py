"""Finds the attempts of the jobs in which a step ran, including the jobs that called its Workflow."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


def with_former_instances(jobs: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the instances that have left their matrix, as jobs that have only earlier attempts."""
    found: dict[str, Any] = {}
    counts: Counter[str] = Counter()
    for name, status in jobs.items():
        found[name] = status
        for instance in status.get("former", []):
            key = last_id = instance["id"]
            counts[last_id] += 1
            if counts[last_id] > 1:
                key = f"{last_id} (removed {counts[last_id]})"
            elif last_id in jobs:
                key = f"{last_id} (removed)"
            attempts = [{"formerId": last_id, **one} for one in instance["attempts"]]
            found[key] = {"attempt": max(one["number"] for one in attempts) + 1, "attempts": attempts}
    return found


def moved_attempts(jobs: Mapping[str, Any]) -> dict[tuple[str, int], str]:
    """Maps the job and the attempt in the labels of a child to the ID that a Retry has given its instance since."""
    return {
        (one["formerId"], one["number"]): name
        for name, status in jobs.items()
        for one in (*status.get("attempts", []), {**status, "number": status.get("attempt", 0)})
        # A Skip creates no children, and can use a number that another instance has used under the same ID.
        if "formerId" in one and one.get("phase") != "Skipped"
    }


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

    @property
    def attempt(self) -> int:
        return int(self.status.get("attempt", 1))

    @property
    def end_times(self) -> dict[int, str]:
        """When the recorded attempts ended, oldest first."""
        attempts = [*self.status.get("attempts", []), {**self.status, "number": self.attempt}]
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
