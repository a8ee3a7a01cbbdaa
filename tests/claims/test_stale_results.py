"""The stored results of a built-in system go stale if its code changes, and not after any other edit."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from upheld.claims.digests import PACKAGE_PATH
from upheld.claims.exhaustive.stored import search_digest
from upheld.claims.registry import open_registry
from upheld.claims.stored_kills import kills_digest
from upheld.harness.campaigns import source
from upheld.harness.campaigns.source import RUNTIME_PACKAGES, code_digest

PROGRAM = """
import pathlib, upheld
assert pathlib.Path(upheld.__file__).parents[1].samefile(".")
from upheld.claims.exhaustive.stored import SCOPES, search_digest
from upheld.claims.registry import open_registry
from upheld.claims.stored_kills import KILLS, kills_digest
registry = open_registry()
for path in KILLS.glob("*.json"):
    print("kills", path.stem, kills_digest(path.stem, registry))
for system in SCOPES:
    print("search", system, search_digest(system, registry))
"""


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A copy of upheld, without the Rust core."""
    copy, ignore = tmp_path / "upheld", shutil.ignore_patterns("*.so", "*.pyd", "target")
    for name in (*RUNTIME_PACKAGES, "native"):
        shutil.copytree(PACKAGE_PATH / name, copy / name, ignore=ignore)
    shutil.copy(PACKAGE_PATH / "__init__.py", copy)
    return copy


def edit(path: Path, old: str, new: str) -> None:
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")


def stale_results(package: Path) -> set[str]:
    """Return the stored results whose digests differ between the copy and the installed package."""
    environment = os.environ | {"PYTHONPATH": str(package.parent), "PYTHONHASHSEED": "random", "UPHELD_ENGINE": "pure"}
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], cwd=package.parent, env=environment, text=True)
    current = {"kills": kills_digest, "search": search_digest}
    registry, rows = open_registry(), map(str.split, output.splitlines())
    return {f"{system} {kind}" for kind, system, digest in rows if digest != current[kind](system, registry)}


@pytest.mark.slow
def test_the_runtime_digest_covers_the_stub_and_the_core(package: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(source, "__file__", str(package / "harness/campaigns/source.py"))
    digests = {source.runtime_digest.__wrapped__()}
    for name in ("harness/services/runtime/executable/stub.c", "native/src/lib.rs", "native/preload/src/lib.rs"):
        (package / name).write_text("changed", encoding="utf-8")
        digests.add(source.runtime_digest.__wrapped__())
    assert len(digests) == 4


@pytest.mark.slow
def test_comments_and_edits_outside_the_systems_make_no_result_stale(package: Path) -> None:
    for path in package.rglob("*.py"):
        ending = '"""A docstring."""' if path.is_relative_to(package / "impl") else "UNUSED = 1"
        path.write_text(f"# A comment.\n{path.read_text(encoding='utf-8')}\n{ending}\n", encoding="utf-8")
    edit(package / "harness/simulator/incarnation.py", "now + route.delays", "now + 1 + route.delays")
    edit(package / "claims/conformance/transactions/commitment.py", "if first.node == note.node or", "if True or")
    assert stale_results(package) == set()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "system"),
    [
        pytest.param("impl/sharding/transactions/reference.py", "transactions", id="reference"),
        pytest.param("impl/consensus/raft/replication.py", "raft-kv", id="imported module"),
    ],
)
def test_an_edit_of_a_reference_makes_its_results_stale(file: str, system: str, package: Path) -> None:
    edit(package / file, "import annotations", "import annotations\nA = 1")
    stale = stale_results(package)
    assert {f"{system} kills", f"{system} search"} <= stale
    assert "chat kills" not in stale


def test_a_search_without_a_built_in_scope_depends_on_all_of_upheld() -> None:
    assert search_digest("chat", open_registry()).startswith(code_digest(()))
