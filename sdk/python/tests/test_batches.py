"""Reads the results of Batches. The scenarios in test/clients cover the rest of the Batch methods."""

import json
import tracemalloc
from pathlib import Path

import pytest
from kruntimes import connect
from kruntimes.batches import results_in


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


def test_map_yields_many_results_in_order(tmp_path: Path) -> None:
    code = tmp_path / "double.py"
    code.write_text("def handle(n): return 2 * n\n")
    with connect() as cluster:
        assert [result.value for result in cluster.map(20_000, code=code)] == list(range(0, 40_000, 2))
