"""A check does no work for text that is not printed, and none on one key for the operations of the others."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import patch

import pytest

from upheld import Linearizable, Upheld, native, read_history
from upheld.checkers.linearizability import LinearizabilityCheck, certificates, portfolio
from upheld.histories.columnar.columns import SHORT_COLUMN_MAX

STALE = "0 invoke write 7\n0 ok write\n1 invoke read\n1 ok read null\n"


def test_a_directory_confirms_counterexamples_but_adds_notes_only_if_they_are_printed(upheld) -> None:
    for name in ("a.txt", "b.txt"):
        Path(name).write_text(STALE)
    with (
        patch.object(LinearizabilityCheck, "_null_read_advice", side_effect=AssertionError),
        patch("upheld.checkers.assess.find_weakest_violated", side_effect=AssertionError),
        patch.object(portfolio, "confirm_counterexample", wraps=certificates.confirm_counterexample) as confirm,
    ):
        brief = upheld("check", "a.txt", "b.txt")
    assert (brief.status, confirm.call_count) == (1, 2)
    (alone,) = json.loads(upheld("check", "a.txt", "--json").out)["histories"]
    assert alone["verdicts"][0]["anomaly"]["story"][0] in brief.out
    assert json.loads(upheld("check", "a.txt", "b.txt", "--json").out)["histories"][0] == alone
    assert "--nil-read" in upheld("check", "a.txt", "b.txt", "--details").out


@pytest.mark.skipif(native.core is None, reason="needs the Rust core")
@pytest.mark.parametrize("outside", ["start", "anything"])
def test_the_search_of_a_key_gets_only_its_own_signatures(outside, tmp_path) -> None:
    events = (
        {"process": 0, "type": kind, "f": "get", "key": key, "value": value}
        for key in range(SHORT_COLUMN_MAX + 1)
        for kind, value in (("invoke", None), ("ok", f"earlier {key}"))
    )
    path = tmp_path / "tail.jsonl"
    path.write_text("".join(json.dumps(event) + "\n" for event in events))
    with patch.object(native.core, "search_model", wraps=native.core.search_model) as search:
        assert isinstance(Linearizable("kv", outside=outside).check(read_history(path)), Upheld)
    assert {len(call.args[1]) for call in search.call_args_list} == {1}
