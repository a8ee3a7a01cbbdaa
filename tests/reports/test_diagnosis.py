"""The output of `run` for exceptions and optional claims."""

import pytest

from upheld.claims.conformance.exceptions import CAUGHT
from upheld.claims.results import ClaimResult, DistinctResult, ExceptionResult, GroupResult, SystemResult
from upheld.histories.coverage import Coverage, CoverageEntry
from upheld.reports.distinct import render_distinct_run
from upheld.testing.keywords import render_text

GROUP = GroupResult(system="s", variant="reference", workload="w", profile="calm", runs=2, completed=2)
RAISED = ExceptionResult(
    system="s", variant="reference", type="Boom", message="\x1b[2J", location="s.py:3", node="n1", runs=2, seed=0
)


def row(name, verdict, kind="always", **fields):
    return ClaimResult(
        id=name, chapter="", system="s", variant="reference", kind=kind, statement="", verdict=verdict, **fields
    )


def render(*rows, **fields):
    return render_text([render_distinct_run(SystemResult(claims=list(rows), groups=[GROUP], **fields))])


@pytest.mark.parametrize("kind", ["always", "sometimes"])
@pytest.mark.parametrize("verdict", ["upheld", "refuted", "undecided"])
def test_each_exception_is_shown_once_and_escaped(verdict, kind):
    crash = CoverageEntry(kind="exception", name=RAISED.site, treatment="interpreted")
    caught = CoverageEntry(kind="exception", name="Panic in `merge`", treatment="interpreted", code=CAUGHT)
    rows = [row(name, verdict, kind, coverage=Coverage((crash, caught))) for name in "ab"]
    text = render(*rows, exceptions=[RAISED])
    assert text.count(crash.name) == text.count(caught.name) == 1
    assert "\x1b" not in text


def test_an_optional_failure_says_what_decides_the_status():
    text = render(row("fast", "refuted", required=False), row("safe", "undecided", reason="too few runs"))
    assert text.startswith("✗ refuted (optional)")
    assert "no effect on the exit status: fast" in text
    assert "safe: too few runs" in text


@pytest.mark.parametrize("grouped", [(), ("fast", "safe")])
def test_a_required_failure_comes_before_an_optional_one(grouped):
    failures = [DistinctResult(id=name, claim=name, anomaly="wrong") for name in grouped]
    text = render(row("fast", "refuted", required=False, story=("Slow.",)), row("safe", "refuted"), failures=failures)
    assert text.index("safe") < text.index("fast")


@pytest.mark.parametrize("is_grouped", [False, True])
@pytest.mark.parametrize("required", [False, True])
def test_the_headline_says_if_only_optional_claims_failed(required, is_grouped):
    failures = [DistinctResult(id="fast:slow", claim="fast", anomaly="slow")] if is_grouped else []
    text = render(row("fast", "refuted", required=required), row("safe", "upheld"), failures=failures)
    assert ("(optional)" in text.splitlines()[0]) == (not required)
