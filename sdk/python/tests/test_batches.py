"""Reads the results of Batches. The scenarios in test/clients cover the rest of the Batch methods."""

import json
import tracemalloc
from pathlib import Path

import pandas
import pytest
from kruntimes import connect
from kruntimes.batches import MaskingCheck, json_lines, results_in


def page_of(outputs: list[str]) -> str:
    return "".join(json.dumps({"index": index, "stdout": output}, ensure_ascii=False) + "\n" for index, output in enumerate(outputs))


@pytest.mark.parametrize("outputs", [[], ["one"], ["a\nb\u2028c\r", "x" * 200_000, ""], [str(n) for n in range(20_000)]])
def test_a_page_yields_each_result_once(outputs: list[str]) -> None:
    assert [(result.index, result.stdout) for result in results_in(page_of(outputs))] == list(enumerate(outputs))


def test_reading_a_page_needs_less_memory_than_its_text() -> None:
    page = page_of(["a short line"] * 100_000)
    tracemalloc.start()
    try:
        assert sum(1 for _ in results_in(page)) == 100_000
        assert tracemalloc.get_traced_memory()[1] < len(page)
    finally:
        tracemalloc.stop()


def test_masked_results_cause_one_warning() -> None:
    page = "".join(json.dumps({"index": index, "masked": [field]}) + "\n" for index, field in enumerate(["stderr", "value", "stdout"]))
    with pytest.warns(UserWarning, match="item 1 of Batch rows .* Secret") as caught:
        assert list(map(MaskingCheck("rows"), results_in(page))) == list(results_in(page))
    assert len(caught) == 1


def test_a_data_frame_is_rejected_with_advice_that_works() -> None:
    frame = pandas.DataFrame({"id": [2**60 + 1]})
    with pytest.raises(TypeError, match='to_dict."records"'):
        json_lines(frame)
    assert json_lines(frame.to_dict("records"))[0] == b'{"id":1152921504606846977}\n'
    assert json_lines(frame["id"])[0] == b"1152921504606846977\n"


def test_an_item_that_would_lose_a_key_is_rejected() -> None:
    with pytest.raises(TypeError, match="item 1 .* distinct strings"):
        json_lines([{1: "a"}, {1: "a", "1": "b"}])


def test_map_yields_many_results_in_order(tmp_path: Path) -> None:
    code = tmp_path / "double.py"
    code.write_text("def handle(n): return 2 * n\n")
    with connect() as cluster:
        assert [result.value for result in cluster.map(20_000, code=code)] == list(range(0, 40_000, 2))
