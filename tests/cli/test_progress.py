"""The line of progress says how far a campaign is, how fast it goes, and which claims have failed how often."""

from __future__ import annotations

from pathlib import Path
from threading import Event

import pytest

from upheld.claims.registry import open_registry
from upheld.claims.verification import verify
from upheld.cli import campaigns
from upheld.cli.campaigns import progress_reporter
from upheld.cli.progress import ProgressLine
from upheld.harness.campaigns.options import CampaignProgress, Options


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    now = [100.0]
    monkeypatch.setattr(campaigns, "monotonic", lambda: now[0])
    return now


@pytest.mark.parametrize(
    ("progress", "told"),
    [
        (CampaignProgress(50, 2_000, "running chat reference"), "50 of 2,000 runs, 5/s, now running chat reference"),
        (CampaignProgress(1_050, 2_000, "", resumed=1_000), "1,050 of 2,000 runs, 5/s"),
        (
            CampaignProgress(50, 2_000, "running bank reference", {"cache as-stated": {"b": 1, "a": 1_234}}),
            "50 of 2,000 runs, 5/s, now running bank reference; refuted so far: cache as-stated (a in 1,234 runs, b)",
        ),
        (CampaignProgress(2_000, 2_000, "shrinking"), "2,000 of 2,000 runs, now shrinking"),
    ],
    ids=["under way", "gone on with", "failing", "done"],
)
def test_a_line_tells_runs_pace_and_failures(progress: CampaignProgress, told: str, clock: list[float]) -> None:
    line = ProgressLine("running", silent=True)
    report = progress_reporter(line)
    clock[0] += 10
    report(progress)
    assert line.text == told


@pytest.mark.slow
@pytest.mark.parametrize(("deciding", "expected"), [("reference", []), ("as-written", ["cell as-written"])])
def test_progress_names_only_failures_of_the_deciding_variant(deciding: str, expected: list[str]) -> None:
    cell = [str(Path(__file__).resolve().parents[2] / "examples" / "cell.py")]
    registry = open_registry(cell)
    reports: list[CampaignProgress] = []
    options = Options(variant=deciding, runs=2, progress=reports.append)
    results = verify(registry.select(cell), registry, options, ["as-written"])
    assert [each.verdict for each in results] == ["refuted"]
    assert list(reports[-1].failures) == expected


@pytest.mark.parametrize("is_advancing", [True, False], ids=["running", "in the debugger"])
def test_a_line_beside_a_debugger_is_printed_only_while_the_run_advances(is_advancing, monkeypatch, capsys) -> None:
    monkeypatch.setattr("upheld.cli.progress.INITIAL_DELAY_S", 0)
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    asked = Event()
    with ProgressLine("replaying", is_advancing=lambda: asked.set() or is_advancing):
        assert asked.wait(10)
    assert capsys.readouterr().err.startswith("replaying ... ") == is_advancing
