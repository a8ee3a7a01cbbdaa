"""The differences between `run`, `verify` and `conform`, as data.

All three use the same loop (`runner.py`) and the same rule for a pass (`requirements.py`). A `Policy` holds what differs
by command, and a `Quota` holds the numbers that follow from it for one run group.

                            run                      run --keep-going    verify, conform
    --runs 20               20 seeds, 5 conclusive   the same            20 conclusive runs
    A fault never fired     undecided if named       undecided           undecided
    A required claim fails  stops after the round    goes on             goes on for the other claims
    Saved failures          the leading one          the distinct ones   one per claim, or the distinct ones
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction
from math import ceil
from typing import Final, Literal

from ...histories.coverage import ACCEPT_ALL
from ..faults import PROFILES, without_passive
from ..system import AS_STATED
from .options import Options
from .run_group import RunGroup

ENDLESS_SEEDS: Final = 2**31 - 1
"""The number of seeds of a timed campaign."""

SEEDS_PER_RUN: Final = 4
"""The number of seeds allowed per required run, since some runs are vacuous or undecided."""

TRIAL_SHARE: Final = Fraction(3, 4)
"""The largest share of the runs that the trials of an application get, so that a pass always has a random search."""

ROUND_MIN: Final = 8
ROUND_MAX: Final = 64
"""Bounds on the number of seeds in a round. Within them, each round is at most as large as all earlier rounds together.

Campaigns that may end at any seed share the lower bound.
"""


@dataclass(frozen=True, kw_only=True)
class Policy:
    """How a command runs its campaigns and decides their claims.

    Attributes:
        counts: What `--runs` counts: seeds, all of which are run, or conclusive runs.
        requires_faults: Whether a pass needs every kind of fault to have had an effect, and not only the named ones.
        stops: When the command ends if a required claim is refuted. The rest of a round may find a more specific failure.
        reports: The failures to save and shrink: the leading one, the first of each claim, or the distinct ones.
        saves_each_claim: Whether witnesses, and the consequences of distinct failures, also get saved runs.
        keeps_refuted, keeps_witnessed: Whether a claim needs more runs after its first failure or its first witness.
        replays_corpus: Whether the corpus plans run before the seeds.
        is_lockstep: Whether each seed runs for all groups before the next one, as a results file needs.
        first_round: The number of seeds in the first round of a campaign.
        checks_every_group: Whether every run group gets its own determinism check, even if its system could share one.
        search_s, share_min, accepts: As in `Options`.
    """

    counts: Literal["seeds", "conclusive-runs"]
    requires_faults: bool
    stops: Literal["at-once", "after-round", "never"]
    reports: Literal["leading", "per-claim", "distinct"]
    saves_each_claim: bool = False
    keeps_refuted: bool = False
    keeps_witnessed: bool = False
    replays_corpus: bool = False
    is_lockstep: bool = False
    first_round: int
    checks_every_group: bool
    search_s: float | None
    share_min: float
    accepts: Callable[[str], bool]

    @property
    def is_timed(self) -> bool:
        return self.search_s is not None

    @property
    def runs_all_seeds(self) -> bool:
        """Whether a campaign goes on although its claims lack nothing for a pass."""
        return self.counts == "seeds" or self.is_timed


def choose_run_policy(options: Options) -> Policy:
    """Return the policy of `run`."""
    policy = Policy(
        counts="seeds",
        requires_faults=False,
        stops="after-round",
        reports="leading",
        first_round=ROUND_MIN,
        checks_every_group=True,
        search_s=options.search_s,
        share_min=options.share_min,
        accepts=options.accepts,
    )
    if not options.keeps_going:
        return policy
    return replace(
        policy,
        requires_faults=True,
        stops="never",
        reports="distinct",
        keeps_refuted=True,
        keeps_witnessed=True,
        is_lockstep=not policy.is_timed,
    )


def choose_verify_policy(options: Options, *, groups_failures: bool = False, saves_each_claim: bool = True) -> Policy:
    """Return the policy of `verify`, or with `groups_failures`, that of `conform`."""
    policy = Policy(
        counts="conclusive-runs",
        requires_faults=True,
        stops="never",
        reports="per-claim",
        saves_each_claim=saves_each_claim,
        keeps_refuted=options.keeps_going,
        replays_corpus=not options.faults,
        first_round=1,  # Many groups are waiting.
        checks_every_group=False,
        search_s=options.search_s,
        share_min=options.share_min,
        accepts=options.accepts,
    )
    if not (groups_failures or options.known):
        return policy
    return replace(
        policy,
        stops="at-once" if options.exits_first else "never",
        reports="distinct",
        replays_corpus=False,
    )


@dataclass(frozen=True, kw_only=True)
class Quota:
    """What the campaign of one run group may use, and what it must reach.

    Attributes:
        seeds: The seeds. Only a timed search and the wait for notes go beyond them.
        runs: The number of conclusive runs that a claim needs, if there are enough seeds.
        fault_kinds: The kinds of fault that should have an effect.
        fault_wait_min: The number of seeds for which to wait for such an effect, however few runs are needed.
        killed_max: The number of killed runs that ends the campaign, or None for no limit.
    """

    seeds: range
    runs: int
    fault_kinds: tuple[str, ...] = ()
    fault_wait_min: int = 0
    killed_max: int | None = None


def choose_quota(policy: Policy, options: Options, group: RunGroup, *, is_broken: bool = False) -> Quota:
    """Return the quota of a run group. `is_broken` says whether a corpus plan has refuted a claim about its variant."""
    default_runs = group.system.variant(group.variant).runs
    if is_broken and not policy.keeps_refuted and group.variant not in {"reference", AS_STATED}:
        default_runs = ceil(default_runs / 2)  # Its further failures are only findings.

    fault_wait_min = 0
    killed_max = None
    if policy.counts == "conclusive-runs":
        if not policy.accepts(ACCEPT_ALL):
            fault_wait_min = group.traits.fault_wait_min
        if not policy.accepts("killed"):
            killed_max = group.traits.killed_max

    if policy.counts == "seeds" and not policy.is_timed:
        runs = default_runs
        seeds = options.runs or group.traits.seeds or default_runs
    else:
        runs = options.runs or default_runs
        seeds = max(runs * SEEDS_PER_RUN, fault_wait_min)
    named_kinds = [name for name in group.named_faults if name not in PROFILES]
    return Quota(
        seeds=range(options.seed, options.seed + seeds),
        runs=runs,
        fault_kinds=tuple(dict.fromkeys((*without_passive(_list_expected_faults(group)), *named_kinds))),
        fault_wait_min=fault_wait_min,
        killed_max=killed_max,
    )


def choose_trial_seeds(policy: Policy, quota: Quota) -> range:
    """Return the seeds that the trials of an application may take. A timed search has no last seed, and no limit."""
    first = quota.seeds.start
    if policy.is_timed:
        return range(first, first + ENDLESS_SEEDS)
    runs = len(quota.seeds) if policy.counts == "seeds" else quota.runs
    return range(first, first + int(TRIAL_SHARE * runs))


def _list_expected_faults(group: RunGroup) -> tuple[str, ...]:
    """Return the kinds that plans may contain. If there are none, return those that the user asked for in vain."""
    if group.kinds or group.traits.follows_budget:
        return group.kinds
    if group.profile == "storm":  # It asks for what the budget lists, which its limits may rule out.
        return tuple(kind for kind in group.spared if kind in group.system.budget.faults)
    return group.spared
