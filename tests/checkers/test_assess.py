"""What a history says is decided in one place, whoever asks."""

import pytest

from upheld import Consistent, Refuted, Undecided, Upheld, UsageError, check_linearizability, parse
from upheld.checkers import assess as room
from upheld.checkers.assess import assess
from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.linearizability.portfolio import quick_step_limit
from upheld.histories.history import Header
from upheld.histories.values import Map
from upheld.specs.consistency.lattice import Contradiction

STALE = parse("0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n1 invoke read\n1 ok read 1")
BACKWARDS = parse(
    "0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n1 invoke read\n1 ok read 2\n1 invoke read\n1 ok read 1"
)


def test_the_library_the_models_of_consistency_and_the_assessment_give_one_answer():
    verdicts = [assess(STALE).verdict, check_linearizability(STALE), Consistent("linearizable").check(STALE)]
    assert [type(verdict) for verdict in verdicts] == [Refuted] * 3
    assert len({verdict.notes for verdict in verdicts}) == 1


def test_a_workload_is_judged_by_the_checker_for_it():
    lost = parse("0 invoke add 1\n0 ok add\n0 invoke add 2\n0 ok add\n1 invoke read\n1 ok read [2]")
    found = assess(lost)
    assert isinstance(found.verdict, Refuted)
    assert found.verdict.checker in {"set", "set-full"}
    assert any("set" in note for note in found.verdict.notes)


def test_a_bank_whose_first_balances_are_known_is_judged_by_totals_and_then_by_every_transfer():
    text = '0 invoke transfer {"from":"a","to":"b","amount":3}\n0 ok transfer\n1 invoke read\n1 ok read '
    header = Header(initial=Map({"a": 5, "b": 0}))
    assert isinstance(assess(parse(text + '{"a":2,"b":3}', header=header)).verdict, Upheld)
    lost = assess(parse(text + '{"a":2,"b":0}', header=header)).verdict
    assert isinstance(lost, Refuted)
    assert "transfer(" in str(lost.anomaly)
    stale = assess(parse(text + '{"a":5,"b":0}', header=header)).verdict
    assert (type(stale), stale.checker) == (Refuted, "linearizability")


def test_a_counter_example_holds_what_tells_what_the_history_is_about():
    writes = "0 invoke write 1\n0 ok write\n0 invoke write 2\n0 ok write\n"
    reads = "1 invoke read\n1 ok read [2]\n1 invoke read\n1 ok read [1,2]\n"
    verdict = assess(parse(writes + reads)).verdict
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[-3:] == (
        "Other operations that determine what these mean:",
        "  4. process 1  read() -> [1,2]  events 6-7",
        "Showing 4 of 4 operations (4 ok, 0 fail, 0 info).",
    )
    assert isinstance(assess(verdict.anomaly.history).verdict, Refuted)


def test_a_counter_example_is_told_as_it_was_recorded():
    lost = parse('0 invoke put ["x",1]\n0 ok put\n1 invoke get x\n1 ok get null')
    verdict = assess(lost).verdict
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.history == lost


def test_where_nobody_can_tell_what_is_read_and_written_every_question_is_undecided_for_that_reason():
    lists = parse('0 invoke txn [["prepend","x",1]]\n0 ok txn [["prepend","x",1]]')
    for asked in (None, "linearizable", "causal.weak", "isolation.serializable", "session"):
        found = assess(lists, consistency=asked, frontier=True)
        assert isinstance(found.verdict, Undecided)
        assert "no checker for this yet" in found.verdict.reason


@pytest.mark.slow
def test_what_needs_no_search_is_asked_before_a_long_search_begins(monkeypatch):
    budgets = []

    def give_up(self, history):
        budgets.append(self.options.steps_max)
        return Undecided("the steps ran out")

    monkeypatch.setattr(LinearizabilityCheck, "decide", give_up)
    found = assess(BACKWARDS)
    assert isinstance(found.verdict, Refuted)
    assert found.model_verdicts[0].implied_by
    assert set(budgets) == {quick_step_limit(BACKWARDS)}


def test_a_time_limit_keeps_what_was_found_before_it(monkeypatch):
    def search(self, history):
        while self.options.steps_max is None:
            pass
        return Undecided("the steps ran out")

    monkeypatch.setattr(LinearizabilityCheck, "decide", search)
    right = parse("0 invoke write 1\n0 ok write\n1 invoke read\n1 ok read 1")
    found = assess(right, timeout_s=0.3)
    assert isinstance(found.verdict, Undecided)
    assert "the time limit of 0.3 s ran out" in found.verdict.reason
    assert isinstance(found.models.verdict_on("causal.weak").verdict, Upheld)


def test_a_history_without_clients_is_an_error_that_says_so():
    with pytest.raises(UsageError, match="no event belongs to a client, only to nemesis, ops"):
        assess(parse("nemesis info kill n1\nops info restart"))


def test_checkers_that_contradict_each_other_leave_it_undecided_and_are_both_named(monkeypatch):
    def contradict(self, ids):
        raise Contradiction("linearizable is upheld; but causal.weak is refuted")

    monkeypatch.setattr(room.ConsistencyCheck, "decide", contradict)
    found = assess(STALE)
    assert isinstance(found.verdict, Undecided)
    assert (
        "linearizable is upheld; but causal.weak is refuted. Please report this, with the history"
        in found.verdict.reason
    )


def test_weaker_models_decide_transactions_although_the_header_names_a_register():
    history = parse(
        '0 invoke txn [["w","x",1]]\n0 ok txn [["w","x",1]]\n0 invoke txn [["r","x",null]]\n0 ok txn [["r","x",2]]'
    )
    assert isinstance(assess(history.replace(header=Header(model="register")), frontier=True).verdict, Refuted)
