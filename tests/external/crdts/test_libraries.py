"""The CRDT suites uphold correct libraries and find known bugs, with their default settings. Run by `tox -e crdts`.

Only the first few distinct failures are shrunk, so the tests of bugs look at one of those.
"""

from __future__ import annotations

import ast
import json
import os
import resource
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

HERE = Path(__file__).parent
ADAPTER_LINES_MAX = 25
OPERATIONS_MAX = 5


def conform(folder: Path, kind: str, adapter: str, *options: str, old: str = "") -> dict[str, Any]:
    """Run a suite in a new process, optionally with an old library, and return its claims by short name."""
    paths = [str(Path(os.environ["UPHELD_OLD_LIBRARIES"], old))] if old else []
    assert all(Path(path).is_dir() for path in paths), f"{old} is not installed"
    environment = {
        **os.environ,
        "RUST_BACKTRACE": "0",
        "PYTHONPATH": os.pathsep.join([*paths, *filter(None, [os.getenv("PYTHONPATH")])]),
    }
    command = [sys.executable, "-m", "upheld", "conform", f"crdt-{kind}", str(HERE / adapter), "--json", "--jobs", "1"]
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    done = subprocess.run([*command, *options], cwd=folder, env=environment, capture_output=True, check=False)
    seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
    assert done.returncode in {0, 1}, done.stderr.decode()
    claims = {claim["id"].rpartition(".")[2]: claim for claim in json.loads(done.stdout)["claims"]}
    sizes = {name: claim["plan_operations"] for name, claim in claims.items() if claim["verdict"] == "refuted"}
    sys.stdout.write(f"\n{old or 'current'} {adapter}: {seconds:.0f} CPU s; {sizes or 'upheld'}\n")
    return claims


def count_lines(adapter: str) -> int:
    """Return the lines of an adapter, if it and its base classes in the same file were written as one class."""
    file, name = adapter.split(":")
    source = (HERE / file).read_text(encoding="utf-8")
    classes = {each.name: each for each in ast.parse(source).body if isinstance(each, ast.ClassDef)}
    names, lines = [name], 1
    for each in names:
        names += [base.id for base in classes[each].bases if base.id in classes]
        lines += sum(map(bool, source.splitlines()[classes[each].lineno : classes[each].end_lineno]))
    return lines


@pytest.mark.parametrize("kind", ["map", "list", "text"])
@pytest.mark.parametrize("library", ["loro", "automerge"])
def test_a_correct_library_is_upheld(tmp_path: Path, library: str, kind: str) -> None:
    adapter = f"{library}_adapters.py:{kind.title()}"
    assert count_lines(adapter) <= ADAPTER_LINES_MAX
    # The text of loro 1.19.0 panics if a replica keeps its id, see below.
    variant = "WithFreshIds" if (library, kind) == ("loro", "text") else "WithTransactions"
    claims = conform(tmp_path, kind, adapter + variant)
    assert {claim["verdict"] for claim in claims.values()} == {"upheld"}


def test_loro_no_longer_panics_on_an_edit_after_a_restart(tmp_path: Path) -> None:
    """loro 1.19.0 panics at this seed, but it cannot be installed on Python 3.15."""
    options = ("--claim", "no_exceptions", "--seed", "367", "--runs", "1")
    claim = conform(tmp_path, "text", "loro_adapters.py:TextWithTransactions", *options)["no_exceptions"]
    assert claim["verdict"] == "upheld"


def test_loro_no_longer_panics_without_upheld() -> None:
    done = subprocess.run([sys.executable, HERE / "loro_panic.py"], capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()


def test_old_pycrdt_loses_a_delete_that_arrives_before_its_put(tmp_path: Path) -> None:
    claim = conform(tmp_path, "map", "pycrdt_adapters.py:Map", old="pycrdt-0.8.17")["converges"]
    assert claim["verdict"] == "refuted"
    assert claim["plan_operations"] <= OPERATIONS_MAX
    deliveries = [line.split("apply(")[1] for line in claim["story"] if "apply(" in line]
    assert 'delivery = "causal"' in claim["story"][-1]
    assert deliveries == sorted(deliveries, reverse=True) != sorted(deliveries)


def test_old_pycrdt_diverges_on_characters_beyond_ascii(tmp_path: Path) -> None:
    """Causal delivery rules out the bug with early deletes. The same adapter is upheld with ASCII, see below."""
    claims = conform(tmp_path, "text", "pycrdt_adapters.py:CausalText", old="pycrdt-0.10.9")
    assert claims["converges"]["verdict"] == "refuted"
    cause = claims["local_effect"]  # in most runs, a wrong local edit precedes the divergence
    assert cause["plan_operations"] <= OPERATIONS_MAX
    assert "`index_unit" in cause["story"][-1]


def test_the_pn_counter_of_crdts_loses_concurrent_increments(tmp_path: Path) -> None:
    claim = conform(tmp_path, "counter", "crdts_adapters.py:PnCounter")["exactly_once"]
    assert claim["verdict"] == "refuted"
    assert claim["plan_operations"] <= OPERATIONS_MAX


@pytest.mark.parametrize(
    ("kind", "adapter", "old"),
    [
        pytest.param("map", "pycrdt_adapters.py:CausalMap", "pycrdt-0.8.17", id="causal delivery"),
        pytest.param("text", "pycrdt_adapters.py:CausalAsciiText", "pycrdt-0.10.9", id="ASCII"),
        pytest.param("text", "pycrdt_adapters.py:CausalUtf8Text", "pycrdt-0.10.9", id="UTF-8 offsets"),
        pytest.param("counter", "crdts_adapters.py:CounterPerReplica", "", id="one counter per replica"),
    ],
)
def test_a_library_is_upheld_without_the_cause_of_its_bug(tmp_path: Path, kind: str, adapter: str, old: str) -> None:
    claims = conform(tmp_path, kind, adapter, "--runs", "100", old=old)
    assert {claim["verdict"] for claim in claims.values()} == {"upheld"}
