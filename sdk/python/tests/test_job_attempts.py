"""The attempt of a calling job in which the steps of its continued run are listed."""

from typing import Any

from kruntimes.job_attempts import Caller, Job, moved_attempts, with_former_instances


def ended(number: int, second: int) -> dict[str, Any]:
    return {"number": number, "completionTime": f"2025-07-06T12:00:{second:02}.000000Z"}


def caller(called_attempt: int) -> Caller:
    status = {"attempt": 2, "attempts": [ended(1, 10)], "opened": {"call": {"name": "called"}}}
    return Caller(Job("call", status, None), 2, {"metadata": {"name": "called"}, "status": {"attempt": called_attempt}})


def test_a_repeated_matrix_keeps_the_attempts_of_its_instances() -> None:
    jobs = with_former_instances({"m": {"former": [{"id": "m.0", "attempts": [ended(1, 9)]}]}})
    instance = Job("m.0", jobs["m.0"], caller(2))

    assert instance.position(1).path == ("call (attempt 1)", "m.0 (attempt 1)")
    assert instance.position(2).path == ("call (attempt 2)", "m.0 (attempt 2)")


def test_children_belong_to_the_instance_that_had_their_id() -> None:
    jobs = {
        "m": {"former": [{"id": "m.0", "attempts": [ended(1, 9)]}]},
        "m.0": {"attempt": 1, "formerId": "m.2"},
        "m.1": {"attempt": 3, "attempts": [{**ended(2, 9), "formerId": "m.3"}]},
        "m.2": {"attempt": 2, "formerId": "m.3", "phase": "Skipped"},
    }

    assert moved_attempts(with_former_instances(jobs)) == {("m.0", 1): "m.0 (removed)", ("m.2", 1): "m.0", ("m.3", 2): "m.1"}


def test_instances_that_were_removed_under_one_id_have_different_names() -> None:
    former = [{"id": "m.0", "attempts": [ended(1, 9)]}, {"id": "m.0", "attempts": [{**ended(1, 9), "formerId": "m.1"}]}]

    assert moved_attempts(with_former_instances({"m": {"former": former}})) == {("m.0", 1): "m.0", ("m.1", 1): "m.0 (removed 2)"}


def test_a_called_run_that_has_yet_to_follow_a_retry_is_in_the_earlier_attempt() -> None:
    job = Job("a", ended(1, 9), caller(1))

    assert job.position(1).path == ("call (attempt 1)", "a")
