"""The options, entry points and pytest interface do not change unnoticed. No command is run."""

from __future__ import annotations

import inspect
import tomllib
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import click
import pytest

from upheld.claims.conformance.labs.options import parse_options
from upheld.claims.registry import GROUP
from upheld.cli import app
from upheld.harness.world import ENTRY_POINT_GROUP
from upheld.testing import pytest_plugin

HERE = Path(__file__).parent


def list_options(name: str, command: click.Command) -> Iterator[str]:
    """Yield a line with the spellings of each option of a command and of its subcommands."""
    for option in command.params:
        if isinstance(option, click.Option) and not option.hidden:
            yield " ".join([name, *option.opts, *option.secondary_opts])
    for inner, subcommand in getattr(command, "commands", {}).items():
        yield from list_options(f"{name} {inner}", subcommand)


def test_the_commands_keep_their_options(golden: Callable[[str, str], None]) -> None:
    """An option that disappears from the golden file needs an upgrade step in CHANGELOG.md."""
    golden("options.txt", "".join(f"{line}\n" for line in sorted(list_options("upheld", app))))


def test_the_lab_options_are_kept() -> None:
    timeouts = parse_options(["election-min=2ms", "election-max=3ms", "heartbeat=1ms"]).timeouts
    assert timeouts == {"election_min_ns": 2_000_000, "election_max_ns": 3_000_000, "heartbeat_ns": 1_000_000}
    names = "currentTerm role votedFor log lastIncludedIndex lastIncludedTerm commitIndex matchIndex"
    for name in names.split():
        assert parse_options([f"{name}=mine"]).fields == {name: "mine"}


def test_the_entry_points_are_kept() -> None:
    project = tomllib.loads((HERE.parents[1] / "pyproject.toml").read_text())["project"]
    assert project["scripts"]["upheld"] == "upheld.cli:main"
    assert project["entry-points"]["pytest11"]["upheld"] == "upheld.testing.pytest_plugin"
    assert {"dask", "mariadb", "mysql", "pandas", "postgres", "postgresql"} <= {*project["optional-dependencies"]}
    assert (GROUP, ENTRY_POINT_GROUP) == ("upheld.systems", "upheld.worlds")


def test_the_pytest_options_are_kept() -> None:
    options, ini_options = set(), set()
    group = SimpleNamespace(addoption=lambda *names, **_: options.update(names))
    parser = SimpleNamespace(getgroup=lambda *_: group, addini=lambda name, *_, **__: ini_options.add(name))
    pytest_plugin.pytest_addoption(parser)
    assert {"--upheld-runs", "--upheld-seed", "--upheld-store"} <= options
    assert {"upheld_runs", "upheld_seed", "upheld_store"} <= ini_options


@pytest.mark.parametrize(
    ("fixture", "keywords"),
    [
        ("simulate", "system variant mutants workload faults nodes settings seed plan"),
        ("check_history", "history model consistency by"),
        ("record", "name"),
        ("stress", "factory model runs"),
        ("check_service", "service runs faults nodes jobs expect undecided"),
        ("conform", "suite implementation tier claims skip runs faults nodes mutant determinism jobs expect undecided"),
        ("spec_test", "specification driver expect"),
        ("conform", "suite bin"),
        ("conform", "suite known"),
        ("check_service", "service known"),
        ("replay_all", "store exact"),
        ("simulated_cluster", "system suite nodes seed variant mutants settings timeout determinism validate_calls"),
    ],
)
def test_a_fixture_keeps_its_keywords(fixture: str, keywords: str, request: pytest.FixtureRequest) -> None:
    inspect.signature(request.getfixturevalue(fixture)).bind(**dict.fromkeys(keywords.split()))


@pytest.mark.slow
def test_conform_takes_the_shared_keywords(conform: Callable[..., Any], tmp_path: Path) -> None:
    """The fixture collects them with `**`, so its signature does not show them."""
    shared = {"seed": 0, "runs": 10, "faults": "partition", "jobs": 1, "keep_going": True, "accept": "all"}
    source = str(HERE / "programs" / "documented" / "overwriting_counter.py")
    conform("crdt-counter", source, claims="exactly_once", expect="refuted", max_time="5m", store=tmp_path, **shared)
    assert list(tmp_path.glob("*/*/plan.json"))
