# ruff: noqa: T201  # the times are the report
"""`stress` finds published bugs with the tests in `cases/`, and upholds the fixed releases. Run by `tox -e races`."""

import re

import pytest
from bugs import BUGS, CASES, install, run_test

SEEDS = range(10)
FOUND_MIN = 9
LINES_MAX = 15
CPU_MAX_S = 240
"""Ends a process that hangs. `benchmarks/races.py` measures the speed."""

pytestmark = pytest.mark.long
each_bug = pytest.mark.parametrize("bug", BUGS, ids=lambda bug: bug.package)


@each_bug
def test_broken_release_is_refuted(bug, tmp_path):
    source, folder = (CASES / bug.case).read_text(), install(bug.package, bug.broken)
    assert len(source.splitlines()) <= LINES_MAX
    print(f"\n{bug.package} {bug.broken} ({bug.report}); full output in {tmp_path}")
    found = 0
    for seed in SEEDS:
        result = run_test(source, [folder], f"--upheld-seed={seed}", cpu_max_s=CPU_MAX_S)
        (tmp_path / f"seed-{seed}.txt").write_text(result.output)
        is_found = result.is_refuted and re.search(bug.symptom, result.output) is not None
        outcome = "found" if is_found else {0: "not found", -1: "over the limit"}.get(result.status, "another failure")
        print(f"  seed {seed}  {result.cpu_s:4.1f} CPU s  {outcome}")
        found += is_found
    assert found >= FOUND_MIN


@each_bug
def test_fixed_release_is_upheld(bug):
    source, folder = (CASES / bug.case).read_text(), install(bug.package, bug.fixed)
    result = run_test(source, [folder], *bug.fix_options, cpu_max_s=CPU_MAX_S)
    assert result.status == 0, result.output
    print(f"\n{bug.package} {bug.fixed}, fixed: upheld in {result.cpu_s:.1f} CPU s")


@pytest.mark.parametrize(
    ("package", "restriction", "replacement", "symptom"),
    [
        pytest.param("cachelib", r", exclude=\[.*\]", "", r"(_many|get_dict)\(", id="cachelib: batches are not atomic"),
        pytest.param("aiorwlock", ", cancel=False", "", "is cancelled", id="aiorwlock: cancelling a waiter"),
        pytest.param(
            "async-lru", '"__call__"', '"__call__", "cache_clear"', r"__tasks\.remove", id="aio-libs/async-lru#503"
        ),
    ],
)
def test_fixed_release_has_another_race(package, restriction, replacement, symptom):
    """These races are the reason why three of the cases restrict what `stress` does."""
    bug = next(each for each in BUGS if each.package == package)
    source = re.sub(restriction, replacement, (CASES / bug.case).read_text())
    result = run_test(source, [install(package, bug.fixed)], cpu_max_s=CPU_MAX_S)
    print(f"\n{package} {bug.fixed}, another race:\n{result.output.partition('Interleaving:')[0]}")
    assert result.is_refuted
    assert re.search(symptom, result.output)


def test_reported_symptom_of_cachetools():
    """The missing lock first shows as a half-written entry. The report has a KeyError while an entry expires."""
    source = (CASES / "expired_entry.py").read_text()
    result = run_test(source, [install("cachetools", "8.0.5")], cpu_max_s=CPU_MAX_S)
    assert result.is_refuted
    assert "expire() raises KeyError" in result.output
