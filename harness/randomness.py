"""Seeded random streams, and delay distributions sampled from quantile tables.

Each stream is keyed by a seed, a purpose and a place (such as a link or node), so removing a fault or client does not
change any other stream. Only `random()` and `getrandbits()` of `random.Random` are used, because their results are the
same on all platforms and Python versions. Stream keys are hashed with blake2b, never with `hash()`.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal, localcontext
from functools import lru_cache
from hashlib import blake2b
from typing import Final, TypeVar

from ..histories.errors import UsageError
from .plan import Delay

QUANTILES: Final = 4096
"""The number of equally likely values of a delay distribution. One sample uses 12 bits."""

UNIT: Final = 10**9
"""The fixed-point scale of unit quantiles."""

T = TypeVar("T")


def stream(seed: int, purpose: str, place: str = "") -> random.Random:
    """Return the stream for `purpose` at `place` (a link or node). Call only `random()` and `getrandbits()` on it."""
    key = blake2b(f"{seed}/{purpose}/{place}".encode(), digest_size=16).digest()
    return random.Random(int.from_bytes(key, "big"))  # noqa: S311  # reproducible on purpose


class SeededRng:
    """An `impl.node.Rng` backed by one stream, with additional distributions for generating plans."""

    __slots__ = ("_bits", "_random")

    def __init__(self, source: random.Random) -> None:
        self._random, self._bits = source.random, source.getrandbits

    def random(self) -> float:
        """Return a random number in [0, 1)."""
        return self._random()

    def below(self, n: int, /) -> int:
        """Return a uniformly distributed integer in [0, n)."""
        if n < 1:
            raise ValueError(f"there is no integer in [0, {n})")
        width = (n - 1).bit_length()
        while (drawn := self._bits(width)) >= n:
            pass
        return drawn

    def choice(self, options: Sequence[T], /) -> T:
        """Return a random element of `options`."""
        return options[self.below(len(options))]

    def shuffled(self, options: Sequence[T], /) -> list[T]:
        """Return the elements of `options` in random order (Fisher-Yates shuffle)."""
        items = list(options)
        for last in range(len(items) - 1, 0, -1):
            other = self.below(last + 1)
            items[last], items[other] = items[other], items[last]
        return items

    # --- for plans: only integer and decimal arithmetic, so that a seed gives the same plan on every platform

    def happens(self, of: int, among: int) -> bool:
        """Return True with probability `of / among`."""
        return self.below(among) < of

    def between(self, low: int, high: int) -> int:
        """Return a uniformly distributed integer in [low, high]."""
        return low + self.below(high - low + 1)

    def weighted(self, weights: Mapping[T, int]) -> T:
        """Return a key of `weights`, with probability proportional to its weight."""
        drawn = self.below(sum(weights.values()))
        for option, weight in weights.items():
            drawn -= weight
            if drawn < 0:
                return option
        raise AssertionError("weights do not add up")

    def logarithmic(self, low: int, high: int) -> int:
        """Return a log-uniform integer in [low, high], rounded to two significant digits."""
        return int(self._log_uniform(Decimal(max(1, low)), Decimal(max(1, high)))) if high > low else low

    def rate(self, low: str, high: str) -> float:
        """Return a log-uniform probability in [low, high], rounded to two significant digits."""
        return float(self._log_uniform(Decimal(low), Decimal(high)))

    def _log_uniform(self, low: Decimal, high: Decimal) -> Decimal:
        fraction = Decimal(self.below(1 << 16)) / (1 << 16)
        with localcontext() as context:
            context.prec = 12
            value = low * ((high / low).ln() * fraction).exp()
            context.prec = 2
            return min(high, max(low, +value))


@lru_cache(maxsize=256)
def delays(delay: Delay) -> tuple[int, ...]:
    """Return the quantiles of a delay distribution in ascending order, in nanoseconds.

    Raises:
        UsageError: The shape is unknown, a duration is negative, or `max_ns` is less than `min_ns`.
    """
    if delay.shape not in SHAPES:
        raise UsageError(f"unknown delay shape {delay.shape!r}; choose from {', '.join(SHAPES)}")
    if delay.min_ns < 0 or delay.mean_ns < 0:
        raise UsageError(f"a delay cannot be negative: {delay}")
    if delay.shape != "constant" and delay.max_ns < delay.min_ns:
        raise UsageError(f"a delay's max_ns ({delay.max_ns}) is less than its min_ns ({delay.min_ns})")
    unit_quantiles = _unit_quantiles(delay.shape)
    if delay.shape in {"constant", "uniform"}:
        span = delay.max_ns - delay.min_ns
        return tuple(delay.min_ns + span * quantile // UNIT for quantile in unit_quantiles)
    return tuple(min(delay.max_ns, delay.min_ns + delay.mean_ns * quantile // UNIT) for quantile in unit_quantiles)


@lru_cache
def _unit_quantiles(shape: str) -> tuple[int, ...]:
    """Return the unit quantiles of a shape. Decimal arithmetic makes them independent of the platform's libm."""
    with localcontext() as context:
        context.prec = 20
        return tuple(int(UNIT * quantile) for quantile in SHAPES[shape]())


def _midpoints() -> list[Decimal]:
    return [Decimal(2 * number + 1) / (2 * QUANTILES) for number in range(QUANTILES)]


def _constant() -> list[Decimal]:
    return [Decimal(0)] * QUANTILES


def _exponential() -> list[Decimal]:
    return [-(1 - u).ln() for u in _midpoints()]


def _lognormal() -> list[Decimal]:
    """Return log-normal quantiles scaled to mean 1. The median is 0.6 and the 99.9th percentile is 13."""
    return [(z - Decimal("0.5")).exp() for z in _normal()]


def _heavy_tail() -> list[Decimal]:
    """Return Pareto quantiles with exponent 3/2 (infinite variance), scaled to mean 1."""
    return [(-(1 - u).ln() * 2 / 3).exp() / 3 for u in _midpoints()]


def _normal() -> list[Decimal]:
    """Return standard normal quantiles, by Newton's method on the CDF, starting each from the previous one."""
    upper: list[Decimal] = []
    z = Decimal(0)
    for u in _midpoints()[QUANTILES // 2 :]:
        for _ in range(4):
            z -= (_cdf_from_median(z) - (u - Decimal("0.5"))) / _density(z)
        upper.append(z)
    return [-z for z in reversed(upper)] + upper


def _density(z: Decimal) -> Decimal:
    return (-z * z / 2).exp() / Decimal("2.5066282746310005024")


def _cdf_from_median(z: Decimal) -> Decimal:
    """Return P(0 < Z < z), which is density(z) * (z + z^3/3 + z^5/(3*5) + ...)."""
    term = total = z
    divisor = 3
    while abs(term) > Decimal("1e-14"):
        term = term * z * z / divisor
        total += term
        divisor += 2
    return total * _density(z)


SHAPES: Final[Mapping[str, Callable[[], list[Decimal]]]] = {
    "constant": _constant,
    "uniform": _midpoints,
    "exponential": _exponential,
    "lognormal": _lognormal,
    "heavy_tail": _heavy_tail,
}
"""The delay distributions by name. `plan.Delay` describes their parameters."""
