"""What the commands of a catalog do, and that its index says the same as its products."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from upheld.impl.consensus.messages import Command
from upheld.impl.replication.catalog.products import Products

MOUSE = ("Red Mouse", 900, 3)


def stocked(*commands: tuple[str, str, Any]) -> Products:
    products = Products(10)
    for index, (action, key, argument) in enumerate(commands, start=1):
        products.apply(index, Command("c0", index, action, key, argument))
    return products


@pytest.mark.parametrize(
    ("action", "argument", "is_one"),
    [
        ("add", MOUSE, True),
        ("add", ("Mouse", None, 3), False),
        ("add", None, False),
        ("update", (None, None, 4), True),
        ("update", (None, 4), False),
        ("update", (7, None, 4), False),
        ("remove", None, True),
        ("sell", MOUSE, False),
    ],
)
def test_only_what_can_be_executed_gets_into_the_log(action: str, argument: Any, *, is_one: bool) -> None:
    assert Products(10).is_valid(action, argument) is is_one


def test_an_update_changes_the_fields_that_it_has() -> None:
    assert stocked(("add", "p1", MOUSE), ("update", "p1", (None, None, 0))).get("p1") == ("Red Mouse", 900, 0)


@pytest.mark.parametrize("action", ["update", "remove"])
def test_what_is_not_there_cannot_be_changed(action: str) -> None:
    products = stocked()
    assert products.apply(1, Command("c0", 1, action, "p1", (None, None, 1))).result == "not found"
    assert products.listing() == ()


def test_a_repeated_update_answers_the_same_and_changes_nothing() -> None:
    products = stocked(("add", "p1", MOUSE), ("update", "p1", (None, None, 2)))
    again = products.apply(3, Command("c0", 2, "update", "p1", (None, None, 5)))
    assert (again.result, again.executed, products.get("p1")) == (None, False, ("Red Mouse", 900, 2))


PRODUCT = st.tuples(st.sampled_from(("Mouse", "Red Mouse", "mouse pad", "Phone")), st.just(1), st.integers(0, 9))
COMMAND = st.one_of(
    st.tuples(st.just("add"), st.sampled_from("ab"), PRODUCT),
    st.tuples(st.just("update"), st.sampled_from("ab"), PRODUCT),
    st.tuples(st.just("remove"), st.sampled_from("ab"), st.none()),
)


@given(st.lists(COMMAND), st.sampled_from(("mouse", "RED", "phone", "pad", "x")))
def test_a_search_finds_the_products_with_that_word_and_so_does_one_after_a_snapshot(
    commands: list[tuple[str, str, Any]], word: str
) -> None:
    products, copy = stocked(*commands), Products(10)
    copy.load(products.image())
    expected = tuple(each for each in products.listing() if word.lower() in each[1].lower().split())
    assert products.search(word) == copy.search(word) == expected
