"""A syntax digest changes with the code that a stored result depends on, and with nothing else."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from upheld.claims import digests
from upheld.claims import stored_kills as power
from upheld.claims.digests import PACKAGE_PATH, dependencies, file_digest
from upheld.claims.exhaustive import stored as kept
from upheld.claims.registry import open_registry
from upheld.harness.campaigns.source import RUNTIME_PACKAGES

SOURCE = '''\
"""A module."""
LIMIT = 3
"""A constant."""
class Cell:
    """A class."""
def show(value, *, width=4):
    """A function."""
    try:
        return f"{value!r:>{width}} " "of" f" {LIMIT:,}{value=} é", b"x", 1.0, {**value}, value[1:]
    except* KeyError:
        raise
'''


def digest_of(source: str, folder: Path) -> str:
    (folder / "module.py").write_text(source, encoding="utf-8")
    return file_digest(folder / "module.py")


def test_the_digest_is_the_same_on_every_python_version(tmp_path: Path) -> None:
    assert digest_of(SOURCE, tmp_path) == "b0c0c75604d758f80356b1e43c104faa"


@pytest.mark.parametrize(
    ("old", "new", "is_same"),
    [
        pytest.param("A module.", "Another.", True, id="module docstring"),
        pytest.param('"""A constant."""', "# a comment", True, id="attribute docstring and comment"),
        pytest.param('"""A class."""', "pass", True, id="only statement of a body"),
        pytest.param("LIMIT = 3", "LIMIT = (\n    3\n)", True, id="formatting"),
        pytest.param("LIMIT = 3", "LIMIT = 3.0", False, id="type of a constant"),
        pytest.param("width=4", "width=None", False, id="default"),
        pytest.param('"of"', '"in"', False, id="string"),
        pytest.param("value[1:]", "value[:1]", False, id="optional field"),
    ],
)
def test_only_code_changes_the_digest(old: str, new: str, *, is_same: bool, tmp_path: Path) -> None:
    assert (digest_of(SOURCE.replace(old, new), tmp_path) == digest_of(SOURCE, tmp_path)) is is_same


def test_the_modules_that_are_named_by_strings_exist() -> None:
    names = {*power.DRIVERS, *kept.DRIVERS}
    assert dependencies((), leaves=names).keys() == names
    assert all(PACKAGE_PATH.joinpath(*name.split(".")[1:]).is_dir() for name in digests.UNRELATED)


@pytest.mark.slow
def test_stored_results_depend_on_their_system_and_its_checkers_only(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for package in (*RUNTIME_PACKAGES, "reports"):
        shutil.copytree(PACKAGE_PATH / package, tmp_path / package, ignore=shutil.ignore_patterns("corpus", "*.pyc"))
    monkeypatch.setattr(digests, "PACKAGE_PATH", tmp_path)
    registry = open_registry()

    def digests_after(folder: str, text: str) -> tuple[str, str]:
        files = list((tmp_path / folder).glob("*.py"))
        assert files
        for file in files:
            file.write_text(f"{file.read_text(encoding='utf-8')}\n{text}\n", encoding="utf-8")
        return power.kills_digest("transactions", registry), kept.search_digest("transactions", registry)

    before = digests_after("claims", "")
    assert digests_after("impl/sharding/transactions", '# A comment.\n"""A docstring."""') == before
    for folder in ("reports", "impl/consensus/raft", "impl/convergence/chat"):
        assert digests_after(folder, "CHANGED = 1") == before
    for folder in ("impl/sharding/transactions", "claims/sharding/checkers"):
        after = digests_after(folder, "CHANGED = 1")
        assert set(after).isdisjoint(before)
        before = after
