"""All checkers agree with brute force under every option; `options.py` tries as many histories as one likes."""

from importlib import import_module

import pytest
from sampling import BASE_SEED, scale

options = import_module("definitions.options")

FULL_HISTORIES = 40_000


@pytest.mark.sampled
@pytest.mark.parametrize("option", options.OPTIONS)
def test_every_option_is_judged_as_brute_force_judges_it(option: str, size) -> None:
    found = options.tally(option, BASE_SEED, size(scale(60, FULL_HISTORIES)))
    assert not found.wrong, "\n\n".join(f"{what}\n{history}" for what, (_, history) in found.wrong.items())
    assert not found.contradictions
    assert found.verdicts["decided"] > 10 * found.histories / 2
