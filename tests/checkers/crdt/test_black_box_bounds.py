"""With updates in any order, the black-box checkers agree with the definitions on correct, broken and corrupted runs."""

from __future__ import annotations

from functools import partial
from itertools import cycle
from random import Random

import bounded_visibility as definitions
import pytest
import toy_libraries as toys
from library_runs import Cluster, evidence_of
from msgspec.structs import replace

from upheld.checkers.crdt.black_box import Converges, ExactlyOnce, LocalEffect, MatchesKind
from upheld.checkers.verdict import Refuted, Upheld, is_vacuous
from upheld.histories.values import Map

SETS = (toys.AddWins, toys.RemoveWins, toys.UnseenRemoveWins, toys.LastEditWins, toys.TwoPhase, toys.GrowOnly)
KINDS = {
    "counter": (definitions.Sums, (toys.Counter, toys.RunningTotals, toys.AppliesTwice, toys.TakesMaximum)),
    "set": (definitions.Sets, (*SETS, toys.CountsEdits)),
    "register": (partial(definitions.Writes, is_map=False, has_siblings=False), (toys.Register, toys.ParityWins)),
    "mv-register": (partial(definitions.Writes, is_map=False, has_siblings=True), (toys.Siblings, toys.DropsSiblings)),
    "map": (partial(definitions.Writes, is_map=True, has_siblings=False), (toys.LastWriterMap, toys.PutWinsMap)),
    "mv-map": (
        partial(definitions.Writes, is_map=True, has_siblings=True),
        (toys.SiblingMap, toys.DropsSiblingsOfKeys),
    ),
    "list": (definitions.Lists, (toys.RgaList,)),
    "text": (definitions.Lists, (toys.Rga, toys.Fractions)),
}
POLICIES = {
    "set": ("", "add-wins", "remove-wins", "last-writer-wins", "two-phase", "grow-only"),
    "list": ("strong",),
    "text": ("", "weak"),
}
BUGS = (toys.DropsEarly, toys.DropsEarlyDeletes, toys.ReleasesLate, toys.LastArrivalWins, toys.LaggingClock)


def corrupt(own, other, rng):
    """Return a value that is close to `own`. `other` is another value of the run."""
    if rng.random() < 0.4 or own is None:
        return other
    if isinstance(own, int | float):
        return own + rng.choice((-1, 1))
    if isinstance(own, Map):
        kept = {key: value for key, value in own.items() if rng.random() < 0.8}
        return Map({**kept, **{key: value for key, value in other.items() if rng.random() < 0.5}})
    if isinstance(own, str) and own.isascii() and own:  # the value of a register
        return rng.choice((None, other))
    at = rng.randrange(len(own) + 1)
    return rng.choice((own[:at] + own[at + 1 :], own[at:] + own[:at], own[:at] + other[-1:] + own[at:]))


def draw_notes(kind, rng, *, repeats=False):
    library = rng.choice(KINDS[kind][1])
    if rng.random() < 0.2 and library not in {toys.AppliesTwice, toys.ParityWins}:
        library = toys.broken(rng.choice(BUGS), library)
    create = partial(library, waits=rng.choice(("all", "own", "references", "references")))
    cluster = Cluster(create, kind, rng.random(), size=rng.choice((2, 3, 3)))
    if repeats:
        cluster.fresh = cycle((1, 2, 1))
        cluster.alphabets = (0x100,)
    notes = list(cluster.run(rng.randint(2, 6), causal=False, doubt=rng.choice((0, 0.3))).trace)
    # A run that stops early keeps the doubt about what is visible. It stops at a value, after all replicas have started.
    places = [at for at, note in enumerate(notes) if note.kind == "value"][len(cluster.logs) :]
    places = places[: rng.randint(len(places) // 2 + 1, len(places) * 3 // 2)]
    for at in rng.sample(places, min(len(places), rng.choice((0, 1, 1)))) if rng.random() < 0.5 else places[-1:]:
        other = notes[rng.choice(places)].facts[0]
        notes[at] = replace(notes[at], facts=(corrupt(notes[at].facts[0], other, rng),))
    return notes[: places[-1] + 1]


def assert_verdict(checker, notes, *, holds):
    verdict = checker(evidence_of(notes))
    is_right = isinstance(verdict, Upheld) or is_vacuous(verdict) if holds else isinstance(verdict, Refuted)
    assert is_right, "\n".join(map(str, (checker, *notes, verdict)))


@pytest.mark.parametrize("kind", KINDS)
def test_verdicts_are_those_of_the_definitions(kind, seeds):
    for seed in seeds(250):
        notes = draw_notes(kind, Random(f"{kind} {seed}"))
        record = definitions.Record(notes)
        assert_verdict(Converges(kind), notes, holds=KINDS[kind][0](record).converges())
        for policy in POLICIES.get(kind, ("",)):
            definition = KINDS[kind][0](record, policy)
            assert_verdict(MatchesKind(kind, policy), notes, holds=definition.matches_kind())
            if policy in {"", "strong", "add-wins", "grow-only"}:
                assert_verdict(ExactlyOnce(kind, policy), notes, holds=definition.is_exactly_once())
                assert_verdict(LocalEffect(kind, policy), notes, holds=definition.has_local_effects())


@pytest.mark.parametrize("kind", ["register", "mv-register", "map", "text"])
def test_repeated_values_are_checked_as_far_as_they_can_be(kind, seeds):
    is_possible = (
        definitions.are_repeated_elements_possible if kind == "text" else definitions.are_repeated_writes_possible
    )
    for seed in seeds(150):
        notes = draw_notes(kind, Random(f"{kind} {seed}"), repeats=True)
        record = definitions.Record(notes)
        definition = KINDS[kind][0](record)
        writes = [each for each in record.steps if each.action != "delete"]
        written = [x for each in writes for x in (each.argument if kind == "text" else [(each.key, each.argument)])]
        if len({*written}) == len(written):
            continue
        holds = all(is_possible(definition, view) for view in record.views)
        assert_verdict(ExactlyOnce(kind), notes, holds=holds)
        assert not isinstance(MatchesKind(kind)(evidence_of(notes)), Upheld)
        holds = all(definition.has_effect(each) for each in record.steps if not each.before.uncertain)
        assert_verdict(LocalEffect(kind), notes, holds=holds)


class OneElement(Cluster):
    """Adds and removes of one element, so that they conflict often."""

    def draw(self, node):
        return "remove" if self.values[node] and self.rng.random() < 0.75 else "add", None, "a"


@pytest.mark.parametrize(
    ("library", "policy"),
    [
        (toys.AddWins, "add-wins"),
        (toys.AddWins, ""),
        (toys.RemoveWins, "remove-wins"),
        (toys.UnseenRemoveWins, "remove-wins"),
        (toys.LastEditWins, "last-writer-wins"),
        (toys.TwoPhase, "two-phase"),
    ],
)
def test_each_value_of_a_set_may_be_the_opposite_only_if_its_policy_allows_that(library, policy, seeds):
    checker = MatchesKind("set", policy)
    for seed in seeds(50):
        rng = Random(f"{policy} {seed}")
        cluster = OneElement(
            partial(library, waits=rng.choice(("all", "references"))), "set", seed, size=rng.randint(2, 3)
        )
        edits = 5 if policy in {"", "last-writer-wins"} else 7  # these need a search over all orders
        notes = list(cluster.run(edits, causal=False).trace)
        assert_verdict(checker, notes, holds=True)
        places = [at for at, note in enumerate(notes) if note.kind == "value"]
        for at in rng.sample(places[len(cluster.logs) :], 5):
            changed = [*notes[:at], replace(notes[at], facts=(() if notes[at].facts[0] else ("a",),))]
            assert_verdict(checker, changed, holds=definitions.Sets(definitions.Record(changed), policy).matches_kind())
