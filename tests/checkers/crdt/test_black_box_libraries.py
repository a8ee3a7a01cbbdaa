"""The black-box checkers uphold correct libraries however they hold updates back, and refute broken ones."""

from __future__ import annotations

from functools import partial

import pytest
import toy_libraries as toys
from library_runs import Cluster
from toy_libraries import broken

from upheld.checkers.crdt.black_box import Converges, ExactlyOnce, LocalEffect, MatchesKind, NoInterleaving
from upheld.checkers.verdict import Refuted, Upheld, is_vacuous

CORRECT = [
    (toys.Counter, "counter", ""),
    (toys.RunningTotals, "counter", ""),
    (toys.AddWins, "set", "add-wins"),
    (toys.RemoveWins, "set", "remove-wins"),
    (toys.UnseenRemoveWins, "set", "remove-wins"),
    (toys.LastEditWins, "set", "last-writer-wins"),
    (toys.TwoPhase, "set", "two-phase"),
    (toys.GrowOnly, "set", "grow-only"),
    (toys.Register, "register", ""),
    (toys.Siblings, "mv-register", ""),
    (toys.LastWriterMap, "map", ""),
    (toys.PutWinsMap, "map", ""),
    (toys.SiblingMap, "mv-map", ""),
    (toys.Rga, "text", "weak"),
    (toys.RgaList, "list", "strong"),
    (toys.Fractions, "text", ""),
]


def runs(library, kind, seeds, waits=("all", "own", "references")):
    for seed in range(seeds):
        create = partial(library, waits=waits[seed % len(waits)])
        yield Cluster(create, kind, seed, size=2 + seed % 5 // 2).run(6 + seed % 11, causal=seed % 4 == 0)


@pytest.mark.parametrize("seeds", [12, pytest.param(200, marks=pytest.mark.long)])
@pytest.mark.parametrize(("library", "kind", "policy"), CORRECT, ids=[each[0].__name__ for each in CORRECT])
@pytest.mark.sampled
def test_a_correct_library_is_upheld(library, kind, policy, seeds):
    policies = {policy} if policy == "grow-only" else {policy, ""}
    checkers = [
        each(kind, policy) for each in (Converges, ExactlyOnce, LocalEffect, MatchesKind) for policy in policies
    ]
    for evidence in runs(library, kind, seeds):
        for checker in checkers:
            verdict = checker(evidence)
            assert isinstance(verdict, Upheld), str(verdict)


@pytest.mark.parametrize("seeds", [30, pytest.param(1_000, marks=pytest.mark.long)])
def test_forward_runs_do_not_interleave_in_a_tree(seeds):
    verdicts = [NoInterleaving()(evidence) for evidence in runs(toys.Rga, "text", seeds)]
    assert all(isinstance(verdict, Upheld) or is_vacuous(verdict) for verdict in verdicts)
    assert sum(isinstance(verdict, Upheld) for verdict in verdicts) > seeds // 2


BROKEN = [
    (toys.AppliesTwice, "counter", ExactlyOnce("counter"), "wrong-sum"),
    (toys.AppliesTwice, "counter", Converges("counter"), "diverged"),
    (toys.TakesMaximum, "counter", MatchesKind("counter"), "wrong-sum"),
    (broken(toys.DropsEarly, toys.Counter), "counter", ExactlyOnce("counter"), "wrong-sum"),
    (broken(toys.DropsEarly, toys.AddWins), "set", ExactlyOnce("set"), "lost-update"),
    (broken(toys.DropsEarlyDeletes, toys.AddWins), "set", ExactlyOnce("set"), "lost-delete"),
    (toys.CountsEdits, "set", LocalEffect("set"), "wrong-local-effect"),
    (toys.GrowOnly, "set", MatchesKind("set"), "lost-delete"),
    (toys.TwoPhase, "set", LocalEffect("set", "add-wins"), "wrong-local-effect"),
    (toys.RemoveWins, "set", MatchesKind("set", "add-wins"), "violated-set-policy"),
    (toys.AddWins, "set", MatchesKind("set", "remove-wins"), "violated-set-policy"),
    (toys.AddWins, "set", MatchesKind("set", "two-phase"), "violated-set-policy"),
    (toys.TwoPhase, "set", MatchesKind("set", "last-writer-wins"), "violated-set-policy"),
    (broken(toys.LastArrivalWins, toys.Register), "register", MatchesKind("register"), "no-arbitration-order"),
    (broken(toys.LaggingClock, toys.Register), "register", LocalEffect("register"), "wrong-local-effect"),
    (broken(toys.LaggingClock, toys.Register), "register", ExactlyOnce("register"), "overwritten-value"),
    (toys.ParityWins, "register", MatchesKind("register"), "no-arbitration-order"),
    (toys.DropsSiblings, "mv-register", MatchesKind("mv-register"), "missing-sibling"),
    (broken(toys.LastArrivalWins, toys.LastWriterMap), "map", Converges("map"), "diverged"),
    (broken(toys.DropsEarlyDeletes, toys.PutWinsMap), "map", ExactlyOnce("map"), "lost-delete"),
    (toys.DropsSiblingsOfKeys, "mv-map", MatchesKind("mv-map"), "missing-sibling"),
    (broken(toys.DropsEarlyDeletes, toys.RgaList), "list", ExactlyOnce("list"), "lost-delete"),
    (broken(toys.ReleasesLate, toys.Rga), "text", ExactlyOnce("text"), "lost-update"),
    (broken(toys.CountsUtf16, toys.Rga), "text", LocalEffect("text"), "wrong-local-effect"),
    (broken(toys.LaggingClock, toys.Rga), "text", MatchesKind("text"), "wrong-local-effect"),
    (toys.Fractions, "text", NoInterleaving(), "interleaved-runs"),
    (toys.RgaList, "list", NoInterleaving(backward=True), "interleaved-runs"),
]


@pytest.mark.parametrize(
    ("library", "kind", "checker", "anomaly"), BROKEN, ids=[f"{each[0].__name__}-{each[3]}" for each in BROKEN]
)
def test_a_broken_library_is_refuted(library, kind, checker, anomaly):
    for evidence in runs(library, kind, 60, waits=("all",)):
        verdict = checker(evidence)
        if isinstance(verdict, Refuted) and verdict.anomaly.kind == anomaly:
            assert verdict.anomaly.facts
            assert all(note in evidence.trace for note in verdict.anomaly.facts)
            return
    pytest.fail("not refuted")
