"""Stored results go stale if behavior that they depend on changes, and not after a harmless edit."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from upheld.claims import fingerprints
from upheld.claims.digests import PACKAGE_PATH
from upheld.claims.exhaustive.stored import search_digest
from upheld.claims.registry import open_registry
from upheld.claims.stored_kills import kills_digest
from upheld.harness.campaigns.source import RUNTIME_PACKAGES, code_digest

PROGRAM = """
import pathlib, upheld
assert pathlib.Path(upheld.__file__).parents[1].samefile(".")
from upheld.claims.exhaustive.stored import search_digest
from upheld.claims.registry import open_registry
from upheld.claims.stored_kills import kills_digest
print(kills_digest("transactions", open_registry()), search_digest("transactions", open_registry()))
"""


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A copy of upheld, without the Rust core."""
    copy, ignore = tmp_path / "upheld", shutil.ignore_patterns("*.so", "*.pyd", "target")
    for name in (*RUNTIME_PACKAGES, "native"):
        shutil.copytree(PACKAGE_PATH / name, copy / name, ignore=ignore)
    for name in ("__init__.py", "aliases.py"):
        shutil.copy(PACKAGE_PATH / name, copy)
    return copy


def edit(path: Path, old: str, new: str) -> None:
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")


def stale_results(package: Path) -> set[str]:
    """Return the kinds of stored result whose digests differ between the copy and the installed package."""
    environment = os.environ | {"PYTHONPATH": str(package.parent), "PYTHONHASHSEED": "random", "UPHELD_ENGINE": "pure"}
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], cwd=package.parent, env=environment, text=True)
    current = {"kills": kills_digest, "search": search_digest}
    pairs = zip(current, output.split(), strict=True)
    return {kind for kind, digest in pairs if digest != current[kind]("transactions", open_registry())}


@pytest.mark.slow
def test_harmless_edits_make_no_result_stale(package: Path) -> None:
    for path in package.rglob("*.py"):
        is_system = path.is_relative_to(package / "impl") and "raft" not in path.parts
        ending = '"""A docstring."""' if is_system else "UNUSED = 1"
        path.write_text(f"# A comment.\n{path.read_text(encoding='utf-8')}\n{ending}\n", encoding="utf-8")
    edit(package / "claims/sharding/transactions.py", 'statement="', 'statement="Reworded: ')
    edit(package / "harness/exhaustive/search.py", "there are more than", "the search found over")
    edit(package / "claims/conformance/transactions/commitment.py", "decide differently", "disagree")
    (package / "harness/simulator/clock.py").rename(package / "harness/simulator/moved.py")
    (package / "harness/simulator/clock.py").write_text("from .moved import *\n")
    assert stale_results(package) == set()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "old", "new", "stale"),
    [
        pytest.param(
            "impl/sharding/transactions/reference.py",
            "import annotations",
            "import annotations\nA = 1",
            {"kills", "search"},
            id="system",
        ),
        pytest.param(
            "harness/simulator/incarnation.py",
            "now + route.delays",
            "now + 1 + route.delays",
            {"kills"},
            id="simulator",
        ),
        pytest.param(
            "claims/conformance/transactions/commitment.py",
            "if first.node == note.node or",
            "if True or",
            {"kills", "search"},
            id="checker",
        ),
        pytest.param(
            "harness/exhaustive/search.py", "Covering if options.reduces else ", "", {"search"}, id="model checker"
        ),
        pytest.param("claims/exhaustive/transaction_scopes.py", '"crashes": 1', '"crashes": 2', {"search"}, id="scope"),
    ],
)
def test_a_change_in_behavior_makes_the_dependent_results_stale(
    file: str, old: str, new: str, stale: set[str], package: Path
) -> None:
    edit(package / file, old, new)
    assert stale_results(package) == stale


@pytest.mark.parametrize("content", ["current", "other sources", "other kind", "damaged", "missing"])
def test_a_precomputed_fingerprint_applies_only_to_the_same_sources(
    content: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "fingerprints.json"
    monkeypatch.setattr(fingerprints, "PRECOMPUTED", path)
    sources = "0" if content == "other sources" else fingerprints.sources_digest()
    text = json.dumps({sources: {"exhaustive" if content == "other kind" else "kills": {"chat": "precomputed"}}})
    if content != "missing":
        path.write_text(text[:-1] if content == "damaged" else text)
    assert (fingerprints.fingerprint("kills", lambda *_: (), "chat") == "precomputed") == (content == "current")


def test_a_search_without_a_built_in_scope_depends_on_all_of_upheld() -> None:
    assert search_digest("chat", open_registry()).startswith(code_digest(()))
