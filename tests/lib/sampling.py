"""The seed and the size of randomized tests, as the environment sets them."""

import math
import os
import secrets
from collections.abc import Callable, Iterator

PROFILE = os.environ.setdefault("UPHELD_DIFFERENTIAL", "small")
"""The size of randomized tests: "small", "normal" or "long". With "small", the normal size is among the slow tests."""

SCALE = float(os.environ.get("UPHELD_SCALE") or 0.2)
"""The size of the long profile, from 0 (the normal size of each test) to 100 (its full size)."""

FULL_FACTOR = 20
"""The full size of a test that does not give one, as a multiple of its normal size."""

EXTRA_SEEDS_MAX = 10_000


def take_seed() -> int | None:
    """Return the seed that UPHELD_SEED gives, a fresh one if it is "random", or None if it is not set.

    The variable is renamed, because a node program that inherits it assumes that it is being simulated.
    Workers and subprocesses inherit the new name, and so use the same seed.
    """
    text = os.environ.pop("UPHELD_SEED", "") or os.environ.get("UPHELD_TEST_SEED")
    if not text:
        return None
    if text == "random":
        text = str(secrets.randbelow(10**9))
    if not text.isdecimal():
        raise ValueError(f"UPHELD_SEED must be a non-negative integer or 'random', got {text!r}")
    os.environ["UPHELD_TEST_SEED"] = text
    return int(text)


CHOSEN_SEED = take_seed()
BASE_SEED = CHOSEN_SEED or 0


def scale(normal: int, full: int | None = None) -> int:
    """Return `normal`, or in the long profile the size that is `SCALE` percent of the way from `normal` to `full`."""
    if PROFILE != "long":
        return normal
    if full is None:
        full = FULL_FACTOR * normal
    return normal + math.ceil((full - normal) * SCALE / 100)


def until(seeds: range, is_covered: Callable[[], object]) -> Iterator[int]:
    """Yield `seeds`, and then further ones until `is_covered()`. Fail if that never happens.

    A test that must meet certain cases uses this, because a fixed number of seeds may miss them by chance.
    """
    yield from seeds
    for seed in range(seeds.stop, seeds.stop + EXTRA_SEEDS_MAX):
        if is_covered():
            return
        yield seed
    raise AssertionError(f"{len(seeds) + EXTRA_SEEDS_MAX} seeds did not give all the cases that the test must meet")
