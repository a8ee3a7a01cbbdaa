"""`stress` passes elements to the queries of sets and multisets, so that their results can be wrong."""

from collections import Counter
from threading import Lock

import pytest

from upheld import Refuted, Upheld, stress


class LockedSet:
    def __init__(self):
        self.lock, self.elements = Lock(), set()

    def add(self, element):
        with self.lock:
            self.elements.add(element)

    def remove(self, element):
        with self.lock:
            self.elements.discard(element)

    def contains(self, element):
        with self.lock:
            return element in self.elements


class StrictSet(LockedSet):
    def remove(self, element):
        with self.lock:
            self.elements.remove(element)


class NeverContains(LockedSet):
    def contains(self, element=None):
        return False


class NeverRemoves(LockedSet):
    def remove(self, element):
        pass


class LockedMultiset:
    def __init__(self):
        self.lock, self.counts = Lock(), Counter()

    def add(self, element):
        with self.lock:
            self.counts[element] += 1

    def remove(self, element):
        with self.lock:
            is_present = self.counts[element] > 0
            self.counts[element] -= is_present
            return is_present

    def count(self, element):
        with self.lock:
            return self.counts[element]


class UnlockedAdd(LockedMultiset):
    def add(self, element):
        self.counts[element] = self.count(element) + 1


@pytest.mark.parametrize(
    ("factory", "model", "expected"),
    [
        (LockedSet, "set", Upheld),
        (StrictSet, "set", Upheld),
        (NeverContains, "set", Refuted),
        (NeverRemoves, "set", Refuted),
        (LockedMultiset, "multiset", Upheld),
        (UnlockedAdd, "multiset", Refuted),
    ],
)
@pytest.mark.slow
@pytest.mark.usefixtures("few_replays")
def test_a_set_is_checked_with_shared_elements(factory, model, expected):
    verdict = stress(factory, model, runs=100).verdict
    assert isinstance(verdict, expected), verdict
