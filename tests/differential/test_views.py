"""The search for views in the native core, and its twin in Python, find the same pairs and the same clash."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from importlib import import_module
from random import Random
from typing import Any, Final

import pytest
from sampling import until

from upheld import native
from upheld.checkers.causality.patterns import BadPatterns
from upheld.checkers.reads_from.inference import reads_from
from upheld.checkers.sequential.saturation import SessionView, views

pytestmark = pytest.mark.skipif(native.core is None, reason="the native core is not there")

enumerated, small = import_module("definitions.enumerate"), import_module("definitions.small")

HISTORIES: Final = (1_500, 20_000)


def pasts(seeds: Iterable[int], *, is_causal: bool) -> Iterator[Any]:
    """What came before what in random histories; without those where causality is broken, so that nobody would look for views."""
    told = (BadPatterns(reads_from(small.history_of(enumerated.random_history(Random(seed))))) for seed in seeds)
    return (each.causal_order for each in told if not (is_causal and (each.circular or each.overwritten)))


def shown(seen: list[SessionView]) -> list[object]:
    return [(view.reader.tolist(), view.key, view.pairs.tolist(), view.conflict) for view in seen]


@pytest.mark.parametrize(("is_causal", "by_key"), [(True, False), (False, False), (False, True)])
@pytest.mark.slow
def test_both_find_the_same(monkeypatch: pytest.MonkeyPatch, seeds, *, is_causal: bool, by_key: bool) -> None:
    told, mine, has_no_conflict = [], [], set()
    for past in pasts(until(seeds(*HISTORIES), lambda: len(has_no_conflict) == 2), is_causal=is_causal):
        told.append(past)
        mine.append(list(views(past, is_causal=is_causal, by_key=by_key)))
        has_no_conflict.update(view.conflict is None for view in mine[-1])
    with monkeypatch.context() as patched:
        patched.setattr(native, "core", None)
        theirs = [list(views(past, is_causal=is_causal, by_key=by_key)) for past in told]
    assert [shown(each) for each in mine] == [shown(each) for each in theirs]
    assert has_no_conflict == {True, False}
    assert any(len(view.pairs) for each in mine for view in each)
