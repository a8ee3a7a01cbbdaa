"""The exact upper confidence bound on a failure rate.

Source: Clopper and Pearson, "The Use of Confidence or Fiducial Limits Illustrated in the Case of the Binomial" (1934).

The bound is the rate at which so few failures would be seen with a probability of only 5%. It is found by bisection.

Cost: O(k) time for k failures.
"""

from __future__ import annotations

from math import exp, fsum, lgamma, log, log1p
from typing import Final

SIGNIFICANCE: Final = 0.05
BISECTIONS: Final = 50

RATE_SCOPE: Final = "under upheld's plans, not in production"
"""The words that follow a bound in every report."""


def failure_rate_bound(failures: int, runs: int) -> float:
    """Return the one-sided 95% upper bound on the failure rate, given that `failures` of `runs` runs failed."""
    if failures >= runs:
        return 1.0
    if not failures:
        return float(1 - SIGNIFICANCE ** (1 / runs))
    log_binomials = [lgamma(runs + 1) - lgamma(count + 1) - lgamma(runs - count + 1) for count in range(failures + 1)]
    low, high = failures / runs, 1.0
    for _ in range(BISECTIONS):
        rate = (low + high) / 2
        terms = (each + count * log(rate) + (runs - count) * log1p(-rate) for count, each in enumerate(log_binomials))
        low, high = (rate, high) if fsum(map(exp, terms)) > SIGNIFICANCE else (low, rate)
    return round(high, 12)  # the last digits depend on the platform's math library
