"""Threads are switched in all code that runs for an object, wherever it lies."""

from __future__ import annotations

import sys
import sysconfig
from collections.abc import Callable
from importlib import import_module
from typing import Any

import pytest

from upheld.checkers.verdict import Refuted
from upheld.harness.threads import stress
from upheld.harness.threads.control.points import is_user_file

ways = import_module("ways")


@pytest.mark.parametrize("way", ways.LOSING)
@pytest.mark.slow
def test_a_lost_addition_is_found_by_whatever_way_the_object_comes_to_it(way: str) -> None:
    make: Callable[[], Any] = ways.LOSING[way]
    assert isinstance(stress(make, "counter", runs=100).verdict, Refuted)


@pytest.mark.slow
def test_what_the_standard_library_gives_to_a_class_is_a_part_of_it() -> None:
    found = stress(ways.Pile, "stack", runs=100)
    assert isinstance(found.verdict, Refuted)
    assert "_collections_abc" in str(found.verdict.anomaly)


def test_only_the_standard_library_and_upheld_are_left_alone() -> None:
    installed, standard = sysconfig.get_path("purelib"), sysconfig.get_path("stdlib")
    for own in (
        f"{installed}/shop/cells.py",
        f"{standard}/site-packages/shop.py",
        "/home/me/cells.py",
        "<string>",
        __file__,
    ):
        assert is_user_file(own)
    for other in (f"{standard}/queue.py", "<frozen os>", sys.modules["upheld.harness.threads"].__file__):
        assert not is_user_file(str(other))
