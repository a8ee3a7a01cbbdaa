"""upheld inside of pytest: a marker by which one test is one campaign, and fixtures that simulate, record and judge.

    @pytest.mark.upheld(system="cell.py", claims="cell.linearizable")
    def test_the_cell_survives_its_crashes() -> None: ...

    def test_my_client(record, check_history) -> None:
        with record() as recorder:
            ...
        check_history(recorder, "register")

    def test_threads_may_share_it(stress) -> None:
        stress(MyQueue, "queue")

This module is imported by every pytest run of everybody who has upheld installed, so all else is imported when it is used.
"""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from collections.abc import Generator, Iterator, Sequence
from hashlib import blake2b
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import pytest

if TYPE_CHECKING:
    from ..claims.results import ClaimResult
    from .campaign import Asked
    from .fixtures import CheckHistory, RecordHistory, Simulate, Stress

SIMULATED: Final = pytest.StashKey["Simulate"]()
"""The world that the fixture `simulate` made for a test."""

FOLDER: Final = pytest.StashKey[Path]()
"""Where the runs of a test are kept."""

MARKER: Final = (
    "upheld(system, claims, variant, mutant, expect, runs, jobs, fences, undecided): put claims about a system to the test, by "
    "runs under faults, before the body of the test; see upheld.testing.campaign.Asked"
)

OPTIONS: Final = {
    "runs": ("N", "Judged runs per claim, whatever tests ask for."),
    "seed": ("N", "The first seed of every campaign; by default that of Hypothesis, where one is given, or 0."),
    "store": ("DIR", "Where runs are kept; by default those of failed tests are in the cache of pytest."),
}
"""On the command line `--upheld-runs` and so on; in the configuration of pytest `upheld_runs`."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """What one may ask of all tests that simulate."""
    group = parser.getgroup("upheld", "claims about distributed systems")
    for name, (value, told) in OPTIONS.items():
        group.addoption(f"--upheld-{name}", type=int if value == "N" else str, metavar=value, help=told)
        parser.addini(f"upheld_{name}", told)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    """Tell pytest of the marker, and Hypothesis of the seed: it has one of its own, unless both are given."""
    config.addinivalue_line("markers", MARKER)
    seed = config.getoption("--upheld-seed")
    if seed is not None and getattr(config.option, "hypothesis_seed", "") is None:
        config.option.hypothesis_seed = str(seed)


def _runs(config: pytest.Config) -> int | None:
    return _number(config, "runs")


def _seed(config: pytest.Config) -> int:
    """That of upheld, or else that of Hypothesis, which may be any word."""
    seed = _number(config, "seed")
    if seed is not None:
        return seed
    theirs = str(getattr(config.option, "hypothesis_seed", None) or 0)
    return int(theirs) if theirs.isdigit() else int.from_bytes(blake2b(theirs.encode(), digest_size=4).digest())


def _number(config: pytest.Config, name: str) -> int | None:
    """An option, or what the configuration says instead."""
    given = config.getoption(f"--upheld-{name}")
    said = config.getini(f"upheld_{name}")
    if given is not None or not said:
        return None if given is None else int(given)
    if not str(said).isdigit():
        raise pytest.UsageError(f"upheld_{name} is a number, and {said!r} is none")
    return int(said)


def _store(config: pytest.Config) -> str | None:
    """Where somebody wants runs to be kept."""
    said = config.getini("upheld_store")
    there = str(config.rootpath / said) if said else None
    return config.getoption("--upheld-store") or os.environ.get("UPHELD_STORE") or there


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Hold the campaign that a test is marked with; its body runs when all claims are upheld."""
    marks = list(item.iter_markers("upheld"))
    if marks:
        _hold(item, marks)


def _hold(item: pytest.Item, marks: Sequence[pytest.Mark]) -> None:
    from ..histories.errors import UpheldError
    from .campaign import again, asked, first_seed, hold, story

    seed, runs = _seed(item.config), _runs(item.config)
    try:
        wanted = asked(marks, item.path, runs)
        rows = _once_more(item, wanted) or hold(wanted, seed=seed, store=_folder(item))
    except UpheldError as error:
        raise pytest.fail.Exception(f"upheld: {error}", pytrace=False) from None
    _remember(item, next((row.seed for row in rows if row.verdict == "refuted"), None))
    if not rows:
        _forget(item)
        return
    if wanted.undecided == "skip" and all(row.verdict == "undecided" for row in rows):
        pytest.skip("; ".join(f"{row.id}: {row.reason}" for row in rows))
    pytest.fail(story(rows, again(_address(item), seed=first_seed(rows, seed), runs=runs)), pytrace=False)


def _once_more(item: pytest.Item, wanted: Asked) -> list[ClaimResult]:
    """The failure that the test had the last time, if it still has: nobody wants to wait for it again."""
    from msgspec.structs import replace

    from .campaign import hold

    cache = getattr(item.config, "cache", None)
    seed = None if cache is None else cache.get(_memory(item), None)
    if seed is None or wanted.expect != "upheld":
        return []
    rows = hold(replace(wanted, runs=1), seed=seed, store=_folder(item))
    return [row for row in rows if row.verdict == "refuted"]


def _remember(item: pytest.Item, seed: int | None) -> None:
    """Keep the seed of a failure for the next time."""
    cache = getattr(item.config, "cache", None)
    if cache is not None and cache.get(_memory(item), None) != seed:
        cache.set(_memory(item), seed)


def _memory(item: pytest.Item) -> str:
    return f"upheld/seeds/{blake2b(item.nodeid.encode(), digest_size=8).hexdigest()}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    """Keep the last run of a test that simulated and failed, and say how to replay it."""
    report = yield
    simulate = item.stash.get(SIMULATED, None)
    if simulate is not None and call.when == "call" and report.failed:
        from ..harness.campaigns.store import Store
        from .campaign import again

        replay = simulate.keep(Store(_folder(item)))
        seed = _seed(item.config)
        report.sections.append(("upheld", "\n".join(filter(None, [replay, again(_address(item), seed=seed)]))))
    return report


@pytest.fixture
def simulate(request: pytest.FixtureRequest) -> Simulate:
    """`simulate("raft-kv", faults="partition")`: one run of a system under faults; see `upheld.testing.fixtures.Simulate`."""
    from .fixtures import Simulate

    made = request.node.stash[SIMULATED] = Simulate(request.path, _seed(request.config))
    return made


@pytest.fixture
def check_history(tmp_path: Path) -> CheckHistory:
    """`check_history(history, "register")`: fails unless it is linearizable; see `upheld.testing.fixtures.CheckHistory`."""
    from .fixtures import CheckHistory

    return CheckHistory(tmp_path)


@pytest.fixture(name="record")
def _record(tmp_path: Path) -> Iterator[RecordHistory]:
    """`with record() as recorder:`: a history written while it happens; see `upheld.testing.fixtures.RecordHistory`."""
    from .fixtures import RecordHistory

    begin = RecordHistory(tmp_path)
    yield begin
    begin.close()


@pytest.fixture
def stress(request: pytest.FixtureRequest) -> Stress:
    """`stress(Queue, "queue")`: fails when threads see what the model forbids; see `upheld.testing.fixtures.Stress`."""
    from .fixtures import Stress

    return Stress(_folder(request.node), _seed(request.config), _runs(request.config))


def _address(item: pytest.Item) -> str:
    """What names a test from any folder."""
    return f"{item.path}::{item.nodeid.partition('::')[2]}"


def _folder(item: pytest.Item) -> Path:
    """Where the runs of a test are kept: where somebody said, or in a folder of its own in the cache of pytest."""
    if FOLDER not in item.stash:
        named, cache = _store(item.config), getattr(item.config, "cache", None)
        root = Path(tempfile.gettempdir()) if cache is None else cache.mkdir("upheld")
        name = re.sub(r"\W+", "-", item.name)
        own = root / f"{name}-{blake2b(item.nodeid.encode(), digest_size=4).hexdigest()}"
        item.stash[FOLDER] = Path(named) if named else own
        _forget(item)
    return item.stash[FOLDER]


def _forget(item: pytest.Item) -> None:
    """Remove what was kept of a test, unless somebody asked for a store."""
    if not _store(item.config):
        shutil.rmtree(item.stash[FOLDER], ignore_errors=True)
