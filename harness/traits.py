"""The traits by which campaigns treat systems differently.

A system comes from upheld itself, from a user's file, from a conformance suite or from a `Service`. The loader of a suite
or a service declares its traits in the module that it builds, and `claims.registry.load` reads them. A rule that affects
a verdict tests a trait, and never the name under which the system was loaded.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

TRAITS_ATTRIBUTE: Final = "__upheld_traits__"
"""The attribute of a module in which a loader declares the traits."""


@dataclass(frozen=True, kw_only=True)
class SystemTraits:
    """How to test a system. The defaults are for a `System` in a user's file.

    Attributes:
        has_exception_claim: Whether a claim reports exceptions, so that a programming error only crashes its node.
        declares_actions: Whether the `actions` of a workload are those that the nodes declare. Each must then succeed.
        follows_budget: Whether the claims were chosen for the fault budget. Otherwise a claim lacks its faults if the
            budget allows none of them.
        checks_timers: Whether the nodes' election timeouts are compared with the settings before the first run.
        checks_calibration: Whether the claims are checked on calibration runs.
        shares_determinism_check: Whether `verify` checks one run group of each implementation for all of them.
        seeds: The default number of seeds of `run`, or None for the variant's number of runs.
        fault_wait_min: The number of seeds for which `verify` and `conform` wait for a fault, also with few `--runs`.
        killed_max: The number of killed runs that ends a campaign of `verify` or `conform`, or None for no limit.
    """

    has_exception_claim: bool = False
    declares_actions: bool = False
    follows_budget: bool = False
    checks_timers: bool = False
    checks_calibration: bool = True
    shares_determinism_check: bool = False
    seeds: int | None = 1000
    fault_wait_min: int = 0
    killed_max: int | None = None


USER_TRAITS: Final = SystemTraits()
BUILT_IN_TRAITS: Final = SystemTraits(shares_determinism_check=True)
SERVICE_TRAITS: Final = SystemTraits(seeds=None)
SUITE_TRAITS: Final = SystemTraits(
    has_exception_claim=True,
    declares_actions=True,
    follows_budget=True,
    checks_timers=True,
    fault_wait_min=100,
    killed_max=2,  # No claim can be upheld then, and each hang takes minutes.
)
