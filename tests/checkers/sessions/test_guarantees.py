"""What each session guarantee refutes, alone and together with others; in histories that one can check by hand."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from importlib import import_module

import networkx as nx
import numpy as np
import pytest

from upheld.checkers.causality import order
from upheld.checkers.causality.witness import CausalWitness
from upheld.checkers.evidence import require_evidence
from upheld.checkers.reads_from.inference import reads_from
from upheld.checkers.reads_from.relation import Outside
from upheld.checkers.sessions.decision import _make_checker, _verdict, decide
from upheld.checkers.sessions.execution import WRITE_PAIRS_MAX, AbstractExecution, find_execution
from upheld.checkers.sessions.graph import SessionGraph
from upheld.checkers.sessions.guarantees import (
    FOUR_GUARANTEES,
    MODELS,
    THREE_GUARANTEES,
    Guarantees,
    Scope,
    combinations,
)
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.histories.history import History
from upheld.histories.notation import parse

defined = import_module("visibilities")


@dataclass(frozen=True, slots=True)
class GuaranteesReport:
    """What a history says of all 16 combinations of session guarantees."""

    verdicts: Mapping[tuple[str, ...], Verdict]
    refuted: tuple[tuple[str, ...], ...]
    vacuous: tuple[str, ...]


def guarantees(
    history: History,
    *,
    scope: Scope = "global",
    outside: Outside = "nothing",
    weak: bool = False,
    limit: int = WRITE_PAIRS_MAX,
) -> GuaranteesReport:
    judging = _make_checker(history, outside, limit)
    wanted = tuple(combinations(weak=weak))
    verdicts = {each.names: _verdict(judging, each, scope, history) for each in wanted}
    refuted = [each for each in wanted if isinstance(verdicts[each.names], Refuted)]
    smallest = [each for each in refuted if not any(other != each and other <= each for other in refuted)]
    never = [each.names[0] for each in wanted if verdicts[each.names].evidence.get("vacuous")]
    return GuaranteesReport(verdicts, tuple(each.names for each in smallest), tuple(never))


def history(*operations: str) -> History:
    """Operations one after the other: "0 write x 1", "1 read x null"; "0 write? x 1" is never completed."""
    lines = []
    for number, text in enumerate(operations):
        session, action, key, value = text.split()
        is_write = action.startswith("write")
        lines.append(f"{number} invoke {action.rstrip('?')} {key}: {value if is_write else ''} session={session}")
        if not action.endswith("?"):
            lines.append(f"{number} ok {action} {key}: {'' if is_write else value} session={session}")
    return parse("".join(f"{line}\n" for line in lines))


def verdict(of: History, name: str) -> Verdict:
    return decide(of, [name])[name]


STALE = history("0 write x 1", "0 read x null")
FLIP = history("0 write x 1", "1 write x 2", "2 read x 1", "2 read x 2", "2 read x 1")
OPPOSITE = history("0 write x 1", "1 write x 2", "2 read x 1", "2 read x 2", "3 read x 2", "3 read x 1")
LATE = history("0 write x 1", "0 write x 2", "1 read x 2", "1 read x 1")
BEHIND = history("0 write x 1", "0 write y 1", "1 read y 1", "1 read x null")
HEARSAY = history("0 write x 1", "1 read x 1", "1 write y 1", "2 read y 1", "2 read x null")
CIRCLE = history("0 read x 1", "0 write y 1", "1 read y 1", "1 write x 1")


@pytest.mark.parametrize(
    ("of", "refuted"),
    [
        (STALE, {("read-your-writes",)}),
        (FLIP, {("monotonic-reads",)}),
        (OPPOSITE, {("monotonic-reads",)}),
        (LATE, {("monotonic-reads", "monotonic-writes")}),
        (BEHIND, {("monotonic-reads", "monotonic-writes")}),
        (HEARSAY, {("monotonic-reads", "writes-follow-reads")}),
        (CIRCLE, {("writes-follow-reads",)}),
    ],
)
@pytest.mark.sampled
def test_the_smallest_combinations_that_a_history_refutes_are_told(of: History, refuted: set[tuple[str, ...]]) -> None:
    report = guarantees(of)
    assert set(report.refuted) == refuted
    assert len(report.verdicts) == 16
    for names, found in report.verdicts.items():
        assert isinstance(found, Refuted) == any({*each} <= {*names} for each in refuted), names


@pytest.mark.slow
def test_what_two_sessions_saw_in_opposite_orders_is_allowed_where_each_has_an_order_of_its_own() -> None:
    assert guarantees(OPPOSITE, scope="local").refuted == ()
    assert guarantees(FLIP, scope="local").refuted == (("monotonic-reads",),)
    assert isinstance(verdict(OPPOSITE, "session.three.global"), Refuted)
    assert isinstance(verdict(OPPOSITE, "session.three.local"), Upheld)
    assert isinstance(verdict(OPPOSITE, "session.four.local"), Upheld)


def test_weak_forms_order_writes_and_say_nothing_of_who_sees_them() -> None:
    assert guarantees(BEHIND, weak=True).refuted == ()
    assert guarantees(LATE, weak=True).refuted == (("monotonic-reads", "monotonic-writes.weak"),)


def test_a_write_that_nobody_completed_comes_before_nothing_in_its_session() -> None:
    assert guarantees(history("0 write? x 1", "0 read x null", "1 read x 1")).refuted == ()
    completed = history("0 write x 1", "0 read x null", "1 read x 1")
    assert guarantees(completed).refuted == (("read-your-writes",),)


@pytest.mark.parametrize("of", [history("0 write x 1", "1 write x 2"), history("0 write? x 1"), parse("")])
def test_without_reads_nothing_is_proven(of: History) -> None:
    for each in guarantees(of).verdicts.values():
        found = require_evidence(each, of)
        assert isinstance(found, Undecided)
        assert found.is_vacuous
        assert found.reason.startswith("nothing was proven: ")


def test_of_a_transaction_that_is_seen_all_is_seen() -> None:
    wrote = '0 invoke txn [["w","x",1],["w","y",1]]\n0 ok txn [["w","x",1],["w","y",1]]\n'
    read = '1 invoke txn [["r","x",1],["r","y",null]]\n1 ok txn [["r","x",1],["r","y",null]]\n'
    assert guarantees(parse(wrote + read)).refuted == ((),)


def test_a_value_that_nobody_wrote_refutes_all_of_them() -> None:
    found = verdict(history("0 read x 1"), "session.monotonic-writes")
    assert isinstance(found, Refuted)
    assert found.anomaly.kind == "thin-air-read"


def test_a_value_that_two_wrote_makes_them_not_applicable() -> None:
    found = verdict(history("0 write x 1", "1 write x 1", "2 read x 1"), "session.three.global")
    assert isinstance(found, Undecided)
    assert found.reason.startswith("not applicable: 2 operations wrote 1 of key")


def test_beyond_the_limit_nobody_knows() -> None:
    of = history("0 write x 1", "0 write x 2", "0 write x 3", "0 read x 1")
    assert isinstance(guarantees(of).verdicts["read-your-writes",], Upheld)
    limited = guarantees(of, limit=1).verdicts["read-your-writes",]
    assert isinstance(limited, Undecided)
    assert limited.reason == "more than 1 pairs of writes are unordered by session order; raise --limit write-pairs=N"


# --- anomalies


def test_a_cycle_is_told_in_sentences_that_one_can_check() -> None:
    found = verdict(BEHIND, "session.three.global")
    assert isinstance(found, Refuted)
    assert found.evidence["refuted"] == ["monotonic-reads", "monotonic-writes"]
    assert found.anomaly.kind == "session-guarantee-cycle"
    assert found.anomaly.explanation[-1] == (
        'So operation 4 saw the write of operation 1 but read the initial value of key "x": monotonic reads and monotonic writes cannot hold.'
    )
    assert 'Operation 3 read the value of key "y" that operation 2 wrote.' in found.anomaly.explanation
    follows = (
        "In session 1 operation 4 follows operation 3: it sees every write that operation 3 saw (monotonic reads)."
    )
    assert follows in found.anomaly.explanation


@pytest.mark.slow
@pytest.mark.parametrize("of", [STALE, FLIP, OPPOSITE, LATE, BEHIND, HEARSAY, CIRCLE])
@pytest.mark.sampled
def test_an_anomaly_needs_each_of_its_operations_and_has_a_cycle(of: History) -> None:
    anomalies = [found.anomaly for found in guarantees(of).verdicts.values() if isinstance(found, Refuted)]
    assert anomalies
    for anomaly in anomalies[:2]:
        assert anomaly.history is not None
        assert guarantees(anomaly.history).refuted
        assert anomaly.graph is not None
        assert nx.find_cycle(anomaly.graph)
        assert all(edge["reason"] for _, _, edge in anomaly.graph.edges(data=True))
        for operation in anomaly.history.operations:
            rest = guarantees(anomaly.history.without([operation])).verdicts.values()
            assert not any(
                isinstance(found, Refuted) and found.anomaly.kind == "session-guarantee-cycle" for found in rest
            )


# --- witnesses


SWAPPED = "0 write z 1", "1 write z 2", "0 read z 2", "1 read z 1"
"""No one order of the writes suits both sessions, so that causal convergence does not settle the rest."""


def test_a_witness_is_rechecked_and_a_wrong_one_is_not_believed() -> None:
    of = history("0 write x 1", "0 write x 2", "1 read x 2", "1 write y 1", "2 read y 1", "2 read x 2", *SWAPPED)
    found = verdict(of, "session.four.local")
    assert isinstance(found, Upheld)
    found.witness.recheck(of)
    explanation = found.witness.execution
    backwards = replace(explanation, orders=tuple(order[::-1] for order in explanation.orders))
    with pytest.raises(ValueError, match="ordered before what it must follow"):
        replace(found.witness, execution=backwards).recheck(of)
    explanation.visibility.limits = 0 * explanation.visibility.limits
    with pytest.raises(ValueError, match="invalid witness"):
        found.witness.recheck(of)


def test_a_witness_has_an_order_of_writes_for_each_session_that_reads() -> None:
    of = history("0 write x 1", "1 write x 2", "2 read x null", "0 read x 2", "1 read x 1")
    found = verdict(of, "session.four.local")
    assert isinstance(found, Upheld)
    assert len(found.witness.execution.orders) == 3
    found.witness.recheck(of)


def test_causal_convergence_shows_all_guarantees_at_once() -> None:
    of = history("0 write x 1", "1 read x 1", "1 write x 2", "0 read x 2")
    upheld = {name: found.witness for name, found in decide(of, list(MODELS)).items() if isinstance(found, Upheld)}
    assert {"session.three.global", "session.three.local", "session.four.local"} < upheld.keys()
    witnesses = list(upheld.values())
    assert all(isinstance(witness, CausalWitness) and witness.condition == "arbitration" for witness in witnesses)
    witnesses[0].recheck(of)


# --- vacuity


def test_a_guarantee_that_no_observation_could_have_refuted_is_said_to_be_vacuous() -> None:
    found = verdict(BEHIND, "session.read-your-writes")
    assert isinstance(found, Undecided)
    assert found.is_vacuous
    assert found.reason.startswith("nothing was proven: the guarantee would hold whichever writes")
    assert guarantees(BEHIND).vacuous == (
        "read-your-writes",
        "monotonic-reads",
        "monotonic-writes",
        "writes-follow-reads",
    )
    assert "read-your-writes" not in guarantees(history("0 write x 1", "0 read x 1")).vacuous


@pytest.mark.parametrize("seed", range(40))
@pytest.mark.sampled
def test_vacuous_is_what_holds_whatever_the_reads_had_returned(seed: int) -> None:
    of = defined.a_history(seed, cas=seed % 2 == 1, most=6)
    relation = reads_from(of)
    if relation.read_anomalies or len(relation.reads) > 4:
        return
    told = guarantees(of).vacuous
    for wanted in combinations():
        if len(wanted.names) == 1 and not isinstance(guarantees(of).verdicts[wanted.names], Refuted):
            is_exact = not (wanted.writes_follow_reads and np.isin(relation.reads[:, 0], relation.writes[:, 0]).any())
            assert (wanted.names[0] in told) == (is_exact and defined.holds_for_all_readings(relation, wanted)), wanted


# --- the definition


@pytest.mark.parametrize("seed", range(45))
@pytest.mark.sampled
def test_the_checker_says_what_the_definition_says(seed: int) -> None:
    relation = reads_from(defined.a_history(seed, transactions=seed % 3 == 1, cas=seed % 3 == 2))
    if relation.read_anomalies:
        return
    steps = SessionGraph(relation)
    scopes: tuple[Scope, ...] = ("global", "local")
    wanted = [
        THREE_GUARANTEES,
        FOUR_GUARANTEES,
        *(each for each, _ in MODELS.values()),
        Guarantees(read_your_writes=True, strong_writes_follow_reads=True, writes_follow_reads=True),
    ]
    for each in [*wanted, *combinations(), *combinations(weak=True)][seed % 3 :: 3]:
        for scope in scopes:
            found = find_execution(steps, each, scope)
            assert isinstance(found, AbstractExecution) == defined.allows(relation, each, scope), (each.names, scope)


@pytest.mark.parametrize("seed", range(24))
@pytest.mark.sampled
def test_every_witness_passes_its_recheck(seed: int) -> None:
    of = defined.a_history(seed, transactions=seed % 3 == 1, cas=seed % 3 == 2)
    found = [each for each in decide(of, list(MODELS)).values() if isinstance(each, Upheld)]
    for each in found:
        each.witness.recheck(of)


def test_clocks_that_would_not_fit_are_not_begun_with(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(order, "search_limit", lambda _: 1)
    history = parse("0 invoke write 1\n0 ok write\n1 invoke read\n1 ok read 1\n")
    for found in decide(history, list(MODELS)).values():
        assert isinstance(found, Undecided)
        assert "(limit 1); check part of the history" in found.reason
