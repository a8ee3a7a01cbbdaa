"""Strings that were appended to are taken apart again."""

from __future__ import annotations

from random import Random

import numpy as np
import pytest

from upheld.checkers.linearizability.monitors.parts import split_texts, split_texts_python


def split(parts: list[str], texts: list[str]) -> list[list[str]] | None:
    values = (*parts, *texts)
    numbers = np.arange(len(values), dtype=np.int64)
    found, twin = (
        how(values, numbers[: len(parts)], numbers[len(parts) :]) for how in (split_texts, split_texts_python)
    )
    assert (found is None) == (twin is None)
    if found is None or twin is None:
        return None
    assert [found.of(at) for at in range(found.size)] == [twin.of(at) for at in range(twin.size)]
    return [[values[code] for code in found.of(at)] for at in range(found.size)]


def test_a_text_is_taken_apart_into_what_was_put_and_appended() -> None:
    texts = ["x 1 yx 2 y", "x 1 yx 2 yx 10 y", "x 2 y", "ü", "üx 1 y"]
    assert split(["x 1 y", "x 2 y", "x 10 y", "ü"], texts) == [
        ["x 1 y", "x 2 y"],
        ["x 1 y", "x 2 y", "x 10 y"],
        ["x 2 y"],
        ["ü"],
        ["ü", "x 1 y"],
    ]


def test_a_text_that_is_made_of_something_else_stays_whole() -> None:
    assert split(["ab", "c"], ["abx", "ab", "abcc", "", "b", "abc\ud800"]) == [
        ["abx"],
        ["ab"],
        ["ab", "c", "c"],
        [""],
        ["b"],
        ["abc\ud800"],
    ]


@pytest.mark.parametrize("parts", [["a", "ab"], [""], ["1", "2", "10"]])
def test_nobody_can_tell_parts_that_begin_with_another(parts: list[str]) -> None:
    assert split(parts, ["ab"]) is None


def test_both_engines_take_random_texts_apart_alike() -> None:
    rng = Random(7)
    for _ in range(300):
        parts = sorted({"".join(rng.choices("abü", k=rng.randint(1, 4))) for _ in range(rng.randint(1, 5))})
        texts = sorted(
            {"".join(rng.choices([*parts, "ab"], k=rng.randint(0, 6))) for _ in range(6)}, key=lambda _: rng.random()
        )
        split(parts, [text for text in texts if text not in parts])


def test_a_part_is_found_however_long_before_it_was_added() -> None:
    assert split([f"{number};" for number in range(10_000)], ["0;9999;7000;"]) == [["0;", "9999;", "7000;"]]
