"""Reads the results of Batches. The scenarios in test/clients cover the rest of the Batch methods."""

import json
import os
import tracemalloc
from pathlib import Path

import pandas
import pytest
from kruntimes import BatchFilesError, ItemResult, LocalFiles, connect
from kruntimes.batches import json_lines, results_in, with_output_error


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


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"masked": ["stdout"]}, "OutputsInvalid"),
        ({"masked": ["value"], "value": "***"}, "OutputsInvalid"),
        ({"masked": ["stdout"], "value": 0}, None),
        ({"masked": ["stderr"]}, None),
    ],
)
def test_masking_is_an_error_only_if_it_changed_the_result(fields: dict[str, object], reason: str | None) -> None:
    error = with_output_error(ItemResult.from_json({"index": 0, **fields})).error
    assert (error and error.reason) == reason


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


def test_map_processes_local_files(tmp_path: Path) -> None:
    files = {"a b.txt": b"one", "é/empty.txt": b"", "é/large.txt": os.urandom(17 * 1024 * 1024)}
    for path, content in {**files, ".hidden.txt": b"", "other.png": b""}.items():
        (tmp_path / "in" / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "in" / path).write_bytes(content)
    with connect() as cluster:
        results = cluster.map(LocalFiles(tmp_path / "in/**/*.txt"), args=["mv", "{}", "{}.out"], output_dir=tmp_path / "out", name="moved")
        assert [result.input for result in results] == list(files)
        assert len(list(cluster.batch_results("moved", output_dir=tmp_path / "later"))) == 3
        cluster.delete_batch("moved")
    for folder in (tmp_path / "out", tmp_path / "later"):
        assert {str(file.relative_to(folder))[:-4]: file.read_bytes() for file in folder.rglob("*") if file.is_file()} == files


def test_conflicting_files_are_kept_and_reported(tmp_path: Path) -> None:
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "link").symlink_to(tmp_path / "elsewhere")
    script = 'echo same > same; mkdir -p "$(dirname "$1")"; printf "$KRUNTIME_INDEX" > "$1"'
    with connect() as cluster, pytest.raises(BatchFilesError, match="3 files were saved in .* 'x' of item 1 conflicts with a file of item 0"):
        list(cluster.map(["x", "x", "x/y", "link/z"], script=script, output_dir=tmp_path))
    saved = ["x", ".kruntimes/item-1/x", ".kruntimes/item-2/x/y", ".kruntimes/item-3/link/z"]
    assert [(tmp_path / path).read_text() for path in saved] == ["0", "1", "2", "3"]
    assert os.listdir(tmp_path / "elsewhere") == []


def test_the_files_of_a_failed_item_are_saved_apart(tmp_path: Path) -> None:
    with connect() as cluster:
        results = list(cluster.map(2, script='printf "$1" > report; exit "$1"', output_dir=tmp_path))
    assert [result.files is None for result in results] == [False, True]
    assert [(tmp_path / path).read_text() for path in ("report", ".kruntimes/failed-item-1/report")] == ["0", "1"]


def test_a_batch_without_items_succeeds(tmp_path: Path) -> None:
    with connect() as cluster:
        assert list(cluster.map(LocalFiles(tmp_path), args=["false"])) == []
        ended = cluster.wait_for_batch(cluster.submit_batch([], args=["false"]).name)
    assert (ended.phase, ended.completions) == ("Succeeded", 0)


def test_an_input_with_a_newline_in_its_name_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "a\nb").touch()
    with connect() as cluster, pytest.raises(BatchFilesError, match="rename the file"):
        cluster.submit_batch(LocalFiles(tmp_path), args=["true"])


def test_an_inferred_base_does_not_overwrite_another_file(tmp_path: Path) -> None:
    (tmp_path / "api").mkdir()
    home, listed = tmp_path / "index.md", tmp_path / "api/index.md"
    home.write_text("home")
    listed.write_text("colour")
    listed.chmod(0o600)
    args = ["sed", "-i", "s/colour/color/", "{}"]
    with connect() as cluster:
        with pytest.raises(BatchFilesError, match="would overwrite .*index.md.*base_dir"):
            list(cluster.map(LocalFiles(listed), args=args, output_dir=tmp_path))
        with pytest.raises(BatchFilesError, match="would overwrite .*api.index.md"):
            list(cluster.map(LocalFiles(home, listed), args=args, output_dir=listed.parent))
        with pytest.raises(BatchFilesError, match="outside the base directory"):
            cluster.submit_batch(LocalFiles(home, base_dir=listed.parent), args=args)
        list(cluster.map(LocalFiles(listed, base_dir=tmp_path), args=args, output_dir=tmp_path))
    assert (home.read_text(), listed.read_text(), listed.stat().st_mode & 0o777) == ("home", "color", 0o600)


def test_repository_metadata_is_saved_only_in_new_directories(tmp_path: Path) -> None:
    (tmp_path / ".git").mkdir()
    with connect() as cluster, pytest.raises(BatchFilesError, match="1 file was saved .*repository metadata"):
        list(cluster.map(1, script="mkdir -p .git clone/.git; touch .git/config clone/.git/config", output_dir=tmp_path))
    assert (os.listdir(tmp_path / ".git"), os.listdir(tmp_path / "clone/.git")) == ([], ["config"])
