"""The seed and the size of randomized tests, as the environment sets them."""

import math
import os
import secrets

PROFILE = os.environ.setdefault("UPHELD_DIFFERENTIAL", "small")
"""The size of randomized tests: "small", "normal" or "long". With "small", the normal size is among the slow tests."""

SCALE = float(os.environ.get("UPHELD_SCALE") or 2)
"""The percentage of its full size at which the long profile runs each test."""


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
    """Return `normal`, or in the long profile `SCALE` percent of `full` if that is more.

    By default, `full` is 100 times `normal`.
    """
    if PROFILE != "long":
        return normal
    if full is None:
        full = 100 * normal
    return max(normal, math.ceil(full * SCALE / 100))
