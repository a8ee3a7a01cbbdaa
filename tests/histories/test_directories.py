"""A directory yields each history once, and none of upheld's other files."""

from __future__ import annotations

import gzip
import shutil
from pathlib import Path

import pytest

from upheld.histories.loading.directories import find_histories

KEPT = Path(__file__).parents[1] / "stored" / "kept"
LOG = b"0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n"


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["history.edn", "history.txt"], ["history.edn"]),
        (["history.edn.gz", "history.txt.gz", "jepsen.log"], ["history.edn.gz"]),
        (["history.edn", "history.txt", "other.txt"], ["history.edn", "other.txt"]),
        (["history.edn", "history.json"], ["history.edn", "history.json"]),
    ],
)
def test_a_jepsen_store_counts_once(tmp_path: Path, names: list[str], expected: list[str]) -> None:
    for name in names:
        (tmp_path / name).write_bytes(gzip.compress(LOG) if name.endswith(".gz") else LOG)
    assert [path.name for path in find_histories(tmp_path)] == expected


@pytest.mark.parametrize("store", ["store", "worlds"])
def test_a_store_yields_the_history_of_each_run(store: str) -> None:
    assert find_histories(KEPT / store) == sorted((KEPT / store).rglob("history.jsonl"))


def test_other_files_are_ignored_under_any_name(tmp_path: Path) -> None:
    run = next((KEPT / "store" / "pair").iterdir())
    for file in (*run.iterdir(), KEPT / "results.jsonl"):
        shutil.copy(file, tmp_path / f"old-{file.name}")
    (tmp_path / "exhausted.json").write_text('[\n {\n  "system": "a",\n  "variant": "b",\n  "scope": "c"\n }\n]\n')
    assert [path.name for path in find_histories(tmp_path)] == ["old-history.jsonl"]


@pytest.mark.parametrize(
    "files",
    [
        {"cut.edn.gz": gzip.compress(LOG)[:20]},
        {"history.edn": b"garbage"},
        {"b.edn": b"\0" * 100},
        {"history.json": LOG, "history.txt": LOG, "history.edn": b""},
    ],
    ids=["truncated archive", "overwritten", "zeroed", "empty copy"],
)
def test_an_interrupted_write_hides_no_history(tmp_path: Path, files: dict[str, bytes]) -> None:
    for name, content in {"a.edn": LOG, **files}.items():
        (tmp_path / name).write_bytes(content)
    assert [path.name for path in find_histories(tmp_path)] == ["a.edn", next(iter(files))]
