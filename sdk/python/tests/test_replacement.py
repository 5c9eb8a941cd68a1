from kruntimes.replacement import is_unchanged

BEFORE = {"metadata": {"resourceVersion": "1"}, "spec": {"steps": [{"run": "echo hello"}]}}


def test_a_new_resource_version_alone_is_not_a_change() -> None:
    assert is_unchanged(BEFORE, {**BEFORE, "metadata": {"resourceVersion": "2"}})


def test_a_new_spec_or_label_is_a_change() -> None:
    assert not is_unchanged(BEFORE, {"metadata": {"resourceVersion": "2"}, "spec": {"steps": []}})
    assert not is_unchanged(BEFORE, {**BEFORE, "metadata": {"resourceVersion": "2", "labels": {"team": "data"}}})
