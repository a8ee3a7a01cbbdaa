"""Rewording a heading, a row or a piece of advice changes that text, and nothing else."""

import pickle
from dataclasses import replace

import msgspec
import pytest

from upheld import Anomaly, CoverageEntry, Undecided, Upheld, UsageError, parse
from upheld.checkers import fault_listing, operation_table
from upheld.checkers.advice import Advice
from upheld.checkers.assess import assess
from upheld.checkers.coverage import add_entries
from upheld.checkers.invariants import INVARIANTS
from upheld.checkers.parts import Part, positions_of
from upheld.checkers.step_limits import check_with_recheck, scaled_limit
from upheld.checkers.verdict import all_of, with_keyword_advice
from upheld.harness.servers.explain import explain_with_faults
from upheld.histories.loading.options import ReadingOptions
from upheld.reports.services.brief import select_entries
from upheld.reports.services.entry import Entry

STALE_READ = (
    "0 invoke write 1\n0 ok write\nnemesis info kill\n0 invoke write 2\n0 ok write\n"
    "1 invoke read\n1 ok read 1\n1 invoke write 3\n1 ok write"
)
DUPLICATE_ID = "0 invoke generate\n0 ok generate 5\nnemesis info kill\n1 invoke generate\n1 ok generate 5"
HISTORIES = pytest.mark.parametrize("text", [STALE_READ, DUPLICATE_ID], ids=["stale read", "duplicate id"])


def anomaly_of(text, tmp_path):
    path = tmp_path / "run.txt"
    path.write_text(f"{text}\n")
    return assess(ReadingOptions().read(str(path))).verdict.anomaly


@HISTORIES
def test_a_reworded_faults_heading_is_listed_once_and_removed(text, tmp_path, monkeypatch):
    heading, before = fault_listing.FAULTS_HEADING, anomaly_of(text, tmp_path)
    monkeypatch.setattr(fault_listing, "FAULTS_HEADING", "Meanwhile:")
    after = anomaly_of(text, tmp_path)
    assert after.explanation == tuple(line.replace(heading, "Meanwhile:") for line in before.explanation)
    assert after.explanation.count("Meanwhile:") == 1
    assert explain_with_faults(after, []) == explain_with_faults(before, [])
    assert not any("kill" in line for line in explain_with_faults(after, []))


@HISTORIES
def test_reworded_rows_are_counted_and_located(text, tmp_path, monkeypatch):
    before, align = anomaly_of(text, tmp_path), operation_table.align
    monkeypatch.setattr(operation_table, "align", lambda rows: [f"  * {row.upper()}" for row in align(rows)])
    rows = positions_of("operation", before.parts)
    assert "run.txt" in before.explanation[rows[0]]
    assert anomaly_of(text, tmp_path).explanation == tuple(
        f"  * {line.upper()}" if at in rows else line for at, line in enumerate(before.explanation)
    )


def test_a_line_that_resembles_a_row_is_not_one():
    anomaly = INVARIANTS["unique-ids"]().check(parse(DUPLICATE_ID)).anomaly
    longer = replace(anomaly, explanation=("  1. process 7 is mine", *anomaly.explanation))
    assert positions_of("operation", longer.parts) == [2, 3]


@pytest.mark.parametrize("wording", ["raise the limit with --steps", "try; harder"])
def test_advice_is_removed_whatever_its_wording(wording):
    def checker(_):
        return Undecided(f"{scaled_limit(1)} steps; {wording}", checker="mine").advising(Advice(wording, "steps"))

    reason = check_with_recheck(lambda: all_of(checker)(None)).reason
    assert reason.startswith(f"mine: 10 steps; {wording}; the step limits were raised")


def test_only_advice_and_remedies_are_spelled_as_keywords():
    entry = CoverageEntry(
        kind="run", name="x", treatment="unchecked", reason="pass --accept x", remedy="use --a", keyword_remedy="use a="
    )
    verdict = with_keyword_advice(add_entries(Upheld(), [entry]), " to f")
    assert verdict.reason.splitlines()[1:] == [
        "  run x: pass --accept x; use a=",
        "To decide without it, pass accept=['x'] to f",
    ]
    assert "keyword_remedy" not in entry.to_json()


def test_a_replaced_reason_has_no_earlier_parts():
    verdict = replace(
        add_entries(Upheld(), [CoverageEntry(kind="run", name="x", treatment="unchecked")]), reason="mine"
    )
    assert with_keyword_advice(verdict).reason == "mine"


def test_roles_survive_pickling_and_do_not_hinder_msgspec():
    anomaly = pickle.loads(pickle.dumps(Anomaly("kind", ("a", Part("b", "fault")))))
    assert (anomaly, positions_of("fault", anomaly.parts)) == (Anomaly("kind", ("a", "b")), [1])
    assert msgspec.to_builtins(anomaly)["explanation"] == ("a", "b")
    assert msgspec.to_builtins(Undecided("a").advising(Advice("b", "steps")))["reason"] == "a; b"


def test_the_entries_of_an_account_are_selected_by_their_fields():
    setup = Entry(time_ns=0, kind="connection", text="hello", is_setup=True)
    reset = Entry(time_ns=1, kind="connection", text="close")
    dumps = [Entry(time_ns=2, kind="data", text=letter, binary_size=4) for letter in "abcdefghi"]
    assert select_entries([setup, reset, *dumps]) == [reset]
    assert "is_setup" not in setup.to_json()


def test_an_error_about_an_input_has_its_path(tmp_path):
    path = str(tmp_path / "missing.jsonl")
    with pytest.raises(UsageError, match="cannot be read") as caught:
        ReadingOptions().read(path)
    assert caught.value.path == path
