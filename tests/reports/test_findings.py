"""The findings and the CAP table of `upheld verify` follow from the verdicts of the run."""

from __future__ import annotations

import html
from collections.abc import Callable
from typing import Any

import pytest

from upheld.claims.guide_causes import all_causes
from upheld.claims.registry import open_registry
from upheld.claims.results import ClaimResult, GroupResult
from upheld.histories.coverage import Coverage, CoverageEntry
from upheld.reports.findings import HEADINGS, findings_by_kind, short_counterexample, violation
from upheld.reports.overview import Overview
from upheld.reports.page.write import report_on_claims
from upheld.reports.partitions import partition_rows
from upheld.reports.systems import build_table
from upheld.reports.verification import render_verify
from upheld.testing.campaign import render_text

REGISTRY = open_registry()


def row(name: str, variant: str, verdict: str, **more: Any) -> ClaimResult:
    claim = REGISTRY.claim(name)
    fields = {field: getattr(claim, field) for field in ("id", "chapter", "kind", "statement", "source", "required")}
    return ClaimResult(**{**fields, "system": REGISTRY.system_of(claim), **more}, variant=variant, verdict=verdict)


def headlines(*rows: ClaimResult) -> list[str]:
    return [violation(each.rows[0]) for findings in findings_by_kind(rows).values() for each in findings]


def known_refutations() -> list[ClaimResult]:
    return [row(name, variant, "refuted") for cause in all_causes() for name, variant in cause.pairs]


def test_the_table_the_terminal_and_the_report_count_the_same_bugs(drawn: Callable[..., str]) -> None:
    results = known_refutations()
    counts = {each.name: each.cells[0].text for each in build_table(results).rows}
    assert counts.pop("all systems") == "-"
    assert counts["chat"] == "0"
    assert sum(map(int, counts.values())) == 16
    listed = [line for line in drawn(render_verify(results), width=120).splitlines() if line.startswith("- ")]
    assert len(listed) == 16
    assert sum(line.endswith("(minor).") for line in listed) == 4
    page = html.unescape(report_on_claims(results, []).decode())
    assert "Found: 16 bugs. The list has 6 more" in page
    assert "<h3>2. Consensus Algorithms</h3>" in page
    for cause in all_causes():
        assert page.count(f"<summary>{cause.summary}") == 1


def test_a_new_run_is_not_blamed_on_the_cause_of_the_stored_one() -> None:
    result = row("raft.election_safety", "as-written", "refuted", evidence={"failed_in_run": 3})
    assert headlines(result) == ["raft-kv as-written violates raft.election_safety"]
    assert build_table([result]).rows[0].cells[0].text == "?"


def test_only_actual_refutations_are_findings_and_bugs_come_first() -> None:
    assert headlines(
        row("chat.causal_order", "as-written", "undecided"),
        row("cap.must_choose", "as-stated", "refuted"),
        row("bank.recovers", "as-meant", "refuted"),
        row("bank.recovers", "as-written", "refuted"),
        row("raft.durable", "as-written", "refuted"),
        row("raft.linearizable", "as-written", "refuted"),
        row("raft.election_safety", "as-written", "upheld"),
        row("cache.lru", "reference", "upheld"),
    ) == [
        "The guide's bank locks copies of its nodes, so transfers race.",
        "The guide's Raft acknowledges a write before replicating it.",
        "The guide's Raft can serve stale reads.",
        "A transfer in the bank's port can stop while it holds the locks.",
        "A system need not be either CP or AP: in a partition, the catalog gives up both.",
    ]


def test_a_violation_in_a_reference_is_not_an_expected_finding() -> None:
    assert headlines(row("raft.durable", "reference", "refuted"), row("raft.linearizable", "reference", "upheld")) == []


def test_actions_that_no_run_of_a_built_in_claim_took_are_left_to_the_details() -> None:
    coverage = Coverage((CoverageEntry(kind="action", name="change", treatment="ignored"),))
    rows = [row("catalog.refines", "reference", "upheld", coverage=coverage)]
    assert "not tested" not in render_text([render_verify(rows)])
    assert "not tested by catalog.refines" in render_text([Overview(rows)])


def test_a_system_of_a_user_gets_a_finding() -> None:
    mine = row("cache.lru", "as-written", "refuted", id="shop.stock", system="shop", chapter="yours", source="")
    assert headlines(mine) == ["shop as-written violates shop.stock"]


@pytest.mark.parametrize("name", ["cap.must_choose", "cap.same_data_same_time", "feed.available"])
def test_the_guide_is_never_quoted_as_refuted(name: str, drawn: Callable[..., str]) -> None:
    result = row(name, REGISTRY.claim(name).variants[-1], "refuted", story=("It failed.",))
    quotation = result.source.partition(": '")[2][:25]
    assert quotation
    assert quotation not in drawn(render_verify([result])) + report_on_claims([result], []).decode()


@pytest.mark.parametrize(
    ("story", "expected"),
    [
        (("Two leaders:", "  n1", "  n2", "The rule.", "  more"), ["Two leaders:", "  n1", "  n2"]),
        (("Five reads:", "  a\n  b", "  c", "  d", "  e"), ["Five reads:", "  a", "  b", "  c", "  ... and 2 more"]),
        (("A read:", "  a", "Its writes:", "  b", "The rule."), ["A read:", "  a", "Its writes:", "  b"]),
        (("a is sent", "b arrives first"), ["a is sent", "b arrives first"]),
        ((), ["the reason"]),
    ],
)
def test_a_short_counterexample_is_the_start_of_the_explanation(story: tuple[str, ...], expected: list[str]) -> None:
    assert short_counterexample(row("cache.lru", "as-written", "refuted", story=story, reason="the reason")) == expected


def test_undecided_and_untested_are_never_shown_as_preserved(drawn: Callable[..., str]) -> None:
    unavailable: dict[str, Any] = {"given_up": {"availability": {}}}
    results = [
        row("cap.experiment.bank", "reference", "upheld", evidence={**unavailable, "preserved": ["consistency"]}),
        row("cap.experiment.bank", "as-written", "upheld", evidence={**unavailable, "preserved": []}),
        row("cap.experiment.feed", "reference", "undecided"),
        row("txn.ac1", "reference", "upheld"),
    ]
    assert [(each.consistency, each.availability, each.systems) for each in partition_rows(results)] == [
        ("preserved", "given up", {"reference": ["bank"]}),
        ("undecided", "given up", {"as-written": ["bank"]}),
        ("undecided", "undecided", {"reference": ["feed"]}),
        ("not tested", "not tested", {"reference": ["transactions"]}),
    ]
    assert "not tested" in drawn(render_verify(results), width=80)
    page = report_on_claims(results, []).decode()
    assert '<h3>Consistent</h3><p><a href="#cap.experiment.bank">bank</a></p>\n</div>' in page
    assert "<h3>Consistency undecided, availability given up</h3>" in page
    assert partition_rows(results[-1:]) == []


@pytest.mark.parametrize(
    ("verdict", "claims", "sign"), [("upheld", "✓ 2", "✓"), ("undecided", "? 1/2", "?"), ("refuted", "✗ 1/2", "✗")]
)
def test_the_row_of_a_system_counts_shared_runs_and_claims_once(verdict: str, claims: str, sign: str) -> None:
    results = [
        row("bank.total", "reference", "upheld", runs=9),
        row("bank.nonnegative", "as-written", "refuted"),
        row("bank.nonnegative", "as-meant", "refuted"),
        row("bank.refines", "reference", verdict, runs=9),
    ]
    groups = [
        GroupResult(system="bank", variant=variant, workload="", profile="", runs=9, completed=9, faults=faults)
        for variant, faults in (("reference", {"crash": 5, "loss": 0}), ("as-written", {"pause": 1}))
    ]
    (bank,) = build_table(results, groups, REGISTRY).rows
    assert [cell.text for cell in bank.cells] == [claims, "9", "1", "1", f"{sign} consistent-register"]


def test_an_undecided_variant_is_not_shown_as_free_of_bugs() -> None:
    (bank,) = build_table([row("bank.total", "as-written", "undecided")]).rows
    assert [cell.text for cell in bank.cells] == ["?"]


@pytest.mark.slow
def test_all_systems_fit_one_page_that_ends_with_what_needs_attention(drawn: Callable[..., str]) -> None:
    results = [
        row(name, "reference", "undecided" if name == "bank.total" else "upheld", reason="too few runs")
        for name in REGISTRY.claims
    ]
    results += [each for each in known_refutations() if each.variant != "as-stated"]
    text = drawn(render_verify(results, build_table(results, (), REGISTRY)), width=80)
    lines = text.splitlines()
    assert sum(not line.startswith("- ") for line in lines) <= 39
    assert "✗" not in text
    assert lines[-2] == "? bank.total: too few runs"
    assert lines[-1].startswith("? undecided  references:")
    assert "refuted" not in text
    assert "ports of the guide's code: " in drawn(render_verify(results, has_details=True))
    assert text.count("references:") == 1


def test_the_cap_picture_does_not_rule_out_a_class_while_a_system_is_undecided() -> None:
    page = report_on_claims([row("cap.experiment.bank", "reference", "undecided")], []).decode()
    assert '<h3>Consistent</h3><p class="summary">none so far</p>' in page
    assert '<h3>Both</h3><p class="summary">ruled out by the theorem</p>' in page


def test_the_name_of_a_refuted_system_is_escaped() -> None:
    result = row("bank.total", "reference", "refuted", system="a\x1b[2J")
    assert "\x1b" not in render_text([render_verify([result])])


@pytest.mark.parametrize(
    ("name", "variant", "kind"),
    [
        ("feed.read_your_writes", "as-written", "bug"),
        ("feed.read_your_writes", "as-meant", "assumed"),
        ("chat.causal_order", "as-written", "not-promised"),
        ("cache.no_hot_spots", "as-stated", "literal"),
        ("feed.available", "as-written", "other"),
    ],
)
def test_the_heading_gives_the_kind_of_cause(name: str, variant: str, kind: str, drawn: Callable[..., str]) -> None:
    text = drawn(render_verify([row(name, variant, "refuted")]))
    assert [each for each, heading in HEADINGS.items() if heading in text] == [kind]


def test_a_sentence_about_the_guide_fits_the_variant() -> None:
    assert violation(row("feed.converges", "as-written", "refuted")) == "The guide's feed loses every post."
    assert (
        violation(row("feed.converges", "as-meant", "refuted"))
        == "The guide's feed does not replicate a post in the code shown."
    )
    assert violation(row("bank.nonnegative", "reference", "refuted")) == "bank violates bank.nonnegative"


def test_a_column_of_bugs_says_whose_they_are_and_is_left_out_if_empty(drawn: Callable[..., str]) -> None:
    results = [row("bank.total", "reference", "upheld"), row("feed.available", "reference", "upheld")]
    text = drawn(render_verify(results))
    assert "bugs" not in text
    assert text.count("references: 2 upheld") == 1
    results.append(row("bank.total", "as-written", "refuted"))
    assert "guide's bugs: distinct bugs" in drawn(render_verify(results))
    assert ">Guide&#39;s bugs</th>" in report_on_claims(results, []).decode()


def test_the_report_gives_a_short_plain_line_for_each_result() -> None:
    results = [
        row("bank.total", "reference", "upheld", runs=130, failure_rate_below=0.023),
        row("bank.nonnegative", "reference", "upheld", runs=130, runs_undecided=2, failure_rate_below=0.047),
        row("bank.nonnegative", "as-written", "refuted"),
        row("bank.recovers", "as-written", "undecided", reason="too few runs\nRaise --runs"),
        row("bank.linearizable", "reference", "undecided", reason="no faults\nPass --faults"),
    ]
    page = report_on_claims(results, []).decode().partition("<main>")[2].partition("</main>")[0]
    assert "no failure in 130 runs<details>" in page
    assert "no failure in 130 runs, and 2 undecided<details>" in page
    assert page.count("not in production") == 1
    assert page.count("bank accepts negative amounts.") == 2
    assert "too few runs<details>" in page
    assert "<li>Raise --runs</li>" in page
    assert "\\n" not in page
