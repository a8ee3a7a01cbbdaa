"""Output that depends on a code or on the type of an error, and not on the wording of another message."""

from pathlib import Path

import pytest

from upheld.reports.coverage import summarize_coverage


@pytest.mark.parametrize(
    ("untried", "unused"),
    [
        pytest.param({"reason": "any text", "code": "untried"}, {"reason": "any text", "code": "unused"}, id="codes"),
        pytest.param({"reason": "not tried"}, {"reason": "not used by any check"}, id="saved without codes"),
    ],
)
def test_the_summary_names_untried_faults_and_unused_fields(untried, unused):
    entries = [
        {"kind": "fault", "name": "pause", "treatment": "ignored", **untried},
        {"kind": "field", "name": "mood", "treatment": "ignored", **unused},
    ]
    assert summarize_coverage({"reason": "", "coverage": {"entries": entries}}, "hint") == [
        "faults not tried: pause",
        "coverage: 1 item ignored (mood) (hint)",
    ]


def test_convert_warns_of_a_line_skipped_for_its_outcome(upheld):
    Path("in.csv").write_text("process,type,f,value\n0,invoke,write,1\n0,bogus,write,1\n")
    assert 'unknown type "bogus"' in upheld("convert", "in.csv", "out.jsonl", "--lenient").err


def test_a_suite_is_suggested_once(upheld):
    Path("no_claims.py").write_text("")
    assert upheld("verify", "raft-kv", "no_claims.py").err.count("upheld conform SUITE") == 1
