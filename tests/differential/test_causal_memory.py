"""Causal memory with deletes and repeated values, against brute force and on a correct store."""

import json
from functools import cache
from itertools import combinations, product
from random import Random
from typing import NamedTuple

import networkx as nx
import pytest
from sampling import until

from upheld import Refuted, Upheld, parse
from upheld.checkers.assess import assess
from upheld.checkers.evidence import waive_evidence
from upheld.checkers.visibility.decision import VisibilitySearch

MEMORY = "causal.memory"
VALUES = (None, 1, 2)


class Op(NamedTuple):
    """An operation. `read` and `written` each hold one value or none; a cas has both, and a delete writes None."""

    session: int
    key: str
    read: tuple = ()
    written: tuple = ()
    outcome: str = "ok"


ONLY_MEMORY_FORBIDS = (
    *(Op(0, key, written=(1,)) for key in "zxy"),
    Op(1, "x", written=(2,)),
    *(Op(1, key, read=(value,)) for key, value in zip("zyx", VALUES, strict=True)),
)
"""Figure 3b of Bouajjani et al. Few random histories separate causal memory from the session guarantees."""


def is_causal_memory(ops):
    """Try every source for each read, and for each session every order that respects the resulting causal order."""
    session_order = [
        (a, b)
        for a, b in combinations(range(len(ops)), 2)
        if ops[a].session == ops[b].session and ops[a].outcome == "ok"
    ]
    candidates = {
        at: [n for n, other in enumerate(ops) if (other.key, other.written) == (op.key, op.read)]
        + [None] * (op.read == (None,))
        for at, op in enumerate(ops)
        if op.read
    }
    for chosen in product(*candidates.values()):
        sources = dict(zip(candidates, chosen, strict=True))
        causes = nx.DiGraph([*session_order, *((write, read) for read, write in sources.items() if write is not None)])
        causes.add_nodes_from(range(len(ops)))
        if all(has_order(ops, causes, sources, session) for session in {op.session for op in ops}):
            return True
    return False


def has_order(ops, causes, sources, session):
    @cache
    def extend(left, last):
        for at in left:
            op, state = ops[at], dict(last)
            is_legal = op.session != session or not op.read or state.get(op.key) == sources[at]
            if op.written:
                state[op.key] = at
            if is_legal and left.isdisjoint(causes.pred[at]) and extend(left - {at}, frozenset(state.items())):
                return True
        return not left

    return extend(frozenset(causes), frozenset())


def draw_operations(rng):
    ops, keys, count = ([*ONLY_MEMORY_FORBIDS], "xyzz", 3) if rng.random() < 0.4 else ([], "xxy", 8)
    for _ in range(count):
        op = Op(rng.randrange(3), rng.choice(keys))
        read = rng.choice([(None,), *(each.written for each in ops if each.key == op.key and each.written)])
        get, cas = op._replace(read=read), op._replace(read=read, written=(rng.randint(1, 2),))
        put = op._replace(written=(rng.choice(VALUES),))
        ops.insert(rng.randint(0, len(ops)), *rng.choices((get, put, put._replace(outcome="info"), cas), (4, 4, 1, 2)))
    return ops


def to_history(ops):
    lines = []
    for process, op in enumerate(ops):
        match [*map(json.dumps, op.read)], op.written:
            case [old], [new]:
                action, argument, result = "cas", f"[{old},{new}]", "true"
            case [result], []:
                action, argument = "get", ""
            case [], [None]:
                action, argument, result = "delete", "", ""
            case [], [argument]:
                action, result = "put", ""
        for kind, value in (("invoke", argument), (op.outcome, result)):
            lines.append(f"{process} {kind} {action} {op.key}: {value} session=s{op.session}")
    return parse("\n".join(lines))


def compare(seed):
    """Return the verdicts on causal memory and on the four session guarantees."""
    ops = draw_operations(Random(seed))
    history, expected = to_history(ops), Upheld if is_causal_memory(ops) else Refuted
    search = VisibilitySearch(history)
    assert isinstance(search.decide(MEMORY), expected), seed
    verdict = waive_evidence(assess(history, model="kv", consistency=MEMORY).verdict)
    assert isinstance(verdict, expected), seed
    if expected is Refuted:
        assert isinstance(assess(verdict.anomaly.history, model="kv", consistency=MEMORY).verdict, Refuted), seed
    return expected, type(search.decide("session.four.local"))


@pytest.mark.slow
def test_causal_memory_agrees_with_brute_force(seeds):
    expected = {(Upheld, Upheld), (Refuted, Upheld), (Refuted, Refuted)}
    outcomes = set()
    outcomes.update(map(compare, until(seeds(60), lambda: outcomes >= expected)))
    assert outcomes == expected


def run_store(rng, count, sessions=3):
    """Yield the operations of replicas that apply updates in the causal order in which they arrive."""
    logs, states = [{} for _ in range(sessions)], [{} for _ in range(sessions)]
    for number in range(count):
        session, key = rng.randrange(sessions), rng.choice("xyz")
        log, state = logs[session], states[session]
        for at, update in rng.choice(logs).items():
            if at not in log:
                log[at], state[update.key] = update, update.written
        if rng.random() < 0.5:
            yield Op(session, key, read=state.get(key, (None,)))
        else:
            state[key] = (None if rng.random() < 0.3 else number,)
            log[number] = Op(session, key, written=state[key])
            yield log[number]


@pytest.mark.slow
def test_a_correct_store_with_deletes_is_upheld():
    history = to_history(run_store(Random(0), 500))
    assess(history, consistency=MEMORY).verdict.witness.recheck(history)
