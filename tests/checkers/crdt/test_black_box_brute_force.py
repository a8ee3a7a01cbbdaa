"""With causal delivery, `MatchesKind` agrees with a search over all orders on small runs with corrupted values."""

from __future__ import annotations

from collections import Counter
from itertools import combinations, permutations
from random import Random
from typing import Any, NamedTuple

import pytest
import toy_libraries as toys
from library_runs import Cluster, evidence_of
from msgspec.structs import replace

from upheld.checkers.crdt.black_box import Converges, ExactlyOnce, LocalEffect, MatchesKind, NoInterleaving
from upheld.checkers.verdict import Refuted, verdict_name
from upheld.histories.values import Map


class Step(NamedTuple):
    """An edit, with the edits visible to it and its replica's values before and after it."""

    name: str
    action: str
    key: Any
    argument: Any
    saw: frozenset[str]
    before: Any
    after: Any


def parse(notes):
    """Return the edits, and each value with the edits visible to it."""
    edits, reads, seen, values = {}, [], {}, {}
    for at, note in enumerate(notes):
        if note.kind in {"start", "restart"}:
            seen[note.node] = frozenset()
        elif note.kind == "received":
            seen[note.node] |= set(note.facts[0])
        elif note.kind == "edited":
            edits[note.facts[0]] = Step(*note.facts, seen[note.node], values[note.node], notes[at + 1].facts[0])
            seen[note.node] |= {note.facts[0]}
        else:
            values[note.node] = note.facts[0]
            reads.append((note.facts[0], [each for each in edits.values() if each.name in seen[note.node]]))
    return list(edits.values()), reads


def arbitrations(edits):
    for order in permutations(edits):
        if not any(later.name in earlier.saw for earlier, later in combinations(order, 2)):
            yield order


def maximal(visible):
    return [one for one in visible if not any(one.name in other.saw and one.key == other.key for other in visible)]


def is_counter(_, reads):
    return all(value == sum(each.argument for each in visible) for value, visible in reads)


def is_register(edits, reads):
    return any(
        all(value == (max(visible, key=order.index).argument if visible else None) for value, visible in reads)
        for order in arbitrations(edits)
    )


def is_multi_value(_, reads):
    return all(sorted(value) == sorted(each.argument for each in maximal(visible)) for value, visible in reads)


def is_map(edits, reads):
    def allowed(key, visible, order):
        remaining = [each for each in maximal(visible) if each.key == key]
        puts = sorted((each for each in remaining if each.action == "put"), key=order.index)
        return [each.argument for each in puts[-1:]] + [None] * (not puts or len(puts) < len(remaining))

    return all(
        any(
            all(value.get(key) in allowed(key, visible, order) for value, visible in reads)
            for order in arbitrations([each for each in edits if each.key == key])
        )
        for key in "xy"
    )


def is_set(*rules):
    def follows(rule, element, order, reads):
        return all((element in value) == rule([each for each in order if each in visible]) for value, visible in reads)

    return lambda edits, reads: (
        all(len(set(value)) == len(value) for value, _ in reads)
        and any(
            all(
                any(follows(rule, x, order, reads) for order in arbitrations([e for e in edits if e.argument == x]))
                for x in "ab"
            )
            for rule in rules
        )
    )


def only(action, edits):
    return [each for each in edits if each.action == action]


def add_wins(edits):
    return any(all(add.name not in each.saw for each in only("remove", edits)) for add in only("add", edits))


def remove_wins(edits):
    return any(all(each.name in add.saw for each in only("remove", edits)) for add in only("add", edits))


def unseen_remove_wins(edits):
    return bool(edits) and not only("remove", maximal(edits))


def last_wins(edits):
    return bool(edits) and edits[-1].action == "add"


def two_phase(edits):
    return bool(edits) and not only("remove", edits)


def has_elements_in_place(edits, reads):
    def elements(visible):
        deleted = {x for each in only("delete", visible) for x in each.before[each.key : each.key + each.argument]}
        return sorted(x for each in only("insert", visible) for x in each.argument if x not in deleted)

    def edited(each):
        if each.action == "insert":
            return each.before[: each.key] + each.argument + each.before[each.key :]
        return each.before[: each.key] + each.before[each.key + each.argument :]

    return all(sorted(value) == elements(visible) for value, visible in reads) and all(
        each.after == edited(each) for each in edits
    )


def is_weak_list(edits, reads):
    pairs = {pair for value, _ in reads for pair in combinations(value, 2)}
    return has_elements_in_place(edits, reads) and not any(pair[::-1] in pairs for pair in pairs)


def is_strong_list(edits, reads):
    def can_merge(values):
        heads = {value[0] for value in values if value}
        first = [x for x in heads if not any(x in value[1:] for value in values)]
        return not heads or (bool(first) and can_merge({value.removeprefix(first[0]) for value in values}))

    return has_elements_in_place(edits, reads) and can_merge({value for value, _ in reads})


def corrupt(notes, rng):
    """Replace a few values by other values of the run, or by a rearrangement or a part of their own."""
    places = [at for at, note in enumerate(notes) if note.kind == "value"]
    for at in rng.sample(places[len(places) // 3 :], rng.choice((0, 1, 1, 1, 2))):
        value = notes[rng.choice(places)].facts[0]
        own = notes[at].facts[0]
        if isinstance(own, Map) and rng.random() < 0.5:
            value = Map({**own, **value})
        elif isinstance(own, tuple) and rng.random() < 0.5:
            value = tuple(rng.choices(own, k=len(own)))
        elif isinstance(own, str) and not own.isascii() and rng.random() < 0.5:
            cut = rng.randrange(len(own))
            value = own[cut:] + own[:cut]
        notes[at] = replace(notes[at], facts=(value,))
    return notes


SETS = (toys.AddWins, toys.RemoveWins, toys.UnseenRemoveWins, toys.LastEditWins, toys.TwoPhase)
CASES = [
    ("counter", "", is_counter, (toys.Counter,)),
    ("register", "", is_register, (toys.Register, toys.ParityWins)),
    ("mv-register", "", is_multi_value, (toys.Siblings,)),
    ("map", "", is_map, (toys.LastWriterMap, toys.PutWinsMap, toys.broken(toys.LastArrivalWins, toys.PutWinsMap))),
    ("set", "add-wins", is_set(add_wins), SETS),
    ("set", "remove-wins", is_set(remove_wins, unseen_remove_wins), SETS),
    ("set", "last-writer-wins", is_set(last_wins), SETS),
    ("set", "two-phase", is_set(two_phase), SETS),
    ("text", "strong", is_strong_list, (toys.Rga,)),
    ("text", "weak", is_weak_list, (toys.Rga,)),
]


@pytest.mark.parametrize("seeds", [80, pytest.param(1_500, marks=pytest.mark.long)])
@pytest.mark.parametrize(("kind", "policy", "is_valid", "libraries"), CASES, ids=[" ".join(each[:2]) for each in CASES])
@pytest.mark.sampled
def test_matches_kind_agrees_with_brute_force(kind, policy, is_valid, libraries, seeds):
    rng, found = Random(kind), Counter()
    for seed in range(seeds):
        edits = rng.randint(2, 5 if kind == "register" else 7)
        notes = corrupt(list(Cluster(rng.choice(libraries), kind, seed).run(edits, causal=True).trace), rng)
        verdict = MatchesKind(kind, policy)(evidence_of(notes))
        assert verdict_name(verdict) == ("upheld" if is_valid(*parse(notes)) else "refuted"), (seed, str(verdict))
        found[verdict_name(verdict)] += 1
    assert min(found["upheld"], found["refuted"]) > seeds // 10


@pytest.mark.parametrize("seeds", [15, pytest.param(300, marks=pytest.mark.long)])
@pytest.mark.parametrize(("kind", "policy", "_", "libraries"), CASES, ids=[" ".join(each[:2]) for each in CASES])
@pytest.mark.sampled
def test_any_values_in_any_order_get_a_verdict_with_an_explanation(kind, policy, _, libraries, seeds):
    rng = Random(kind)
    checkers = [
        each(kind, name) for each in (Converges, ExactlyOnce, LocalEffect, MatchesKind) for name in {policy, ""}
    ]
    checkers += [NoInterleaving(backward=True)] * (kind == "text")
    for seed in range(seeds):
        cluster = Cluster(lambda number: libraries[0](number, "references"), kind, seed)
        evidence = evidence_of(corrupt(list(cluster.run(8, causal=False).trace), rng))
        for checker in checkers:
            verdict = checker(evidence)
            if isinstance(verdict, Refuted):
                assert verdict.anomaly.facts
                assert "show" in verdict.anomaly.explanation[0]
