"""The rule for a pass: `find_shortfalls` lists what a claim still lacks.

The same list answers both questions about a campaign:

- It goes on while some shortfall `needs_more_seeds`.
- A claim that no run has refuted is upheld if every shortfall `is_accepted`.

The two flags are independent. A campaign waits for a fault whose absence the user accepts, because testing it is still
better. It does not wait because of a killed run, which no later seed can make up for.

The list depends only on data: the state of the campaign and, for the verdict, how the command ended. It is ordered by
relevance, and `claims/shortfall_text.py` words its first entry as the reason of an undecided claim.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from math import ceil
from typing import Final, Literal, NamedTuple, TypeAlias

from ...histories.coverage import OMITTED_POWER_LOSS
from ...histories.node_error import MISTAKE, VANISHED
from ..faults import PROFILES
from ..faults.crash_causes import POWER_LOSS
from ..faults.service_partitions import SERVICE_PARTITION
from .features import RuleFeature, key_of, select_features
from .notes import NoteWait
from .policy import SEEDS_PER_RUN, Policy, Quota
from .properties import Property
from .run_group import RunGroup
from .tallies import ClaimTally, RunTotals

FAULT_WAIT_FACTOR: Final = 2
"""The number of seeds per required run after which a campaign no longer waits for a fault kind, an action or a feature.

It is twice as large for the reference, whose verdicts decide the exit status.
"""

UNFIRED_MAX: Final = 3
"""With more fault kinds that have not fired, the wait is halved. All of them would have to fire to change a verdict."""

ShortfallKind: TypeAlias = Literal[
    "witness",  # No run has reached the state of a *sometimes* claim.
    "killed",  # A run has no result.
    "undecided",  # A run has no verdict, although it could have refuted the claim.
    "runs",  # Too few runs were conclusive.
    "stopped",  # The user or a hang interrupted the campaign.
    "untried-plan",  # The command stopped before it repeated a plan that had failed.
    "policy",  # No single policy of a CRDT set explains all runs.
    "fault",  # A kind of fault never had an effect.
    "share",  # Too small a share of the runs completed enough operations during faults.
    "action",  # An action of the workload never succeeded.
    "feature",  # A feature that the claim rests on never worked.
    "panic",  # Native code panicked.
    "exception",  # A handler raised an exception, and the claim about exceptions was not selected.
    "assertion",  # An assertion of a service failed, which may have been expected.
    "notes",  # The nodes have not recorded the notes that the claim reads.
    "determinism",  # The determinism check did not finish.
]


class Shortfall(NamedTuple):
    """Something that a claim lacks for a pass.

    Attributes:
        kind: What it lacks.
        name: The name of the corresponding entry in the claim's coverage, such as a kind of fault, or "".
        needs_more_seeds: Whether the campaign should go on for it. This is false if no seeds are left.
        is_accepted: Whether the user or the policy allows a pass without it.
    """

    kind: ShortfallKind
    name: str = ""
    needs_more_seeds: bool = False
    is_accepted: bool = False


@dataclass(eq=False)
class CampaignState:
    """The rules of a campaign, and what its runs have shown so far.

    Attributes:
        group, policy, quota: What is tested, and how.
        totals: The statistics of the seeds, with the failures and problems of all other runs outside the corpus.
        corpus: The statistics of the corpus plans, which are reported for a claim that fails only there.
        notes: The wait for notes.
    """

    group: RunGroup
    policy: Policy
    quota: Quota
    totals: RunTotals
    corpus: RunTotals
    notes: NoteWait

    @property
    def seed_count(self) -> int:
        """The number of seeds in the quota, plus those that the wait for notes has added one at a time."""
        reached = self.totals.taken
        if self.notes.awaited:
            reached += 1
        return max(len(self.quota.seeds), reached)

    @property
    def has_seeds_left(self) -> bool:
        return self.totals.taken < self.seed_count

    def totals_for(self, claim: str) -> RunTotals:
        """Return the statistics that decide a claim: those of the corpus if the claim has failed only there."""
        if self.corpus.tallies[claim].failures and not self.totals.tallies[claim].failures:
            return self.corpus
        return self.totals


class Ending(NamedTuple):
    """What a verdict needs to know about the whole command, beyond the state of one campaign.

    Attributes:
        cut_short: Why the command stopped before the campaign was over, or "".
        is_interrupted: Whether the user interrupted the command, or a hang ended the campaign.
        why_untried: Why a failing plan was not repeated for the claim in some campaign, or "".
        why_unchecked: Why the determinism check did not finish, or "".
        is_check_killed: Whether the reason is that the check was killed.
        successful: The actions that succeeded in any campaign of the same system and variant.
    """

    cut_short: str = ""
    is_interrupted: bool = False
    why_untried: str = ""
    why_unchecked: str = ""
    is_check_killed: bool = False
    successful: Collection[str] = ()


NOT_ENDED: Final = Ending()


def find_shortfalls(prop: Property, state: CampaignState, ending: Ending = NOT_ENDED) -> list[Shortfall]:
    """Return what a claim lacks for a pass, most relevant first. A refutation is not a shortfall."""
    shortfalls: list[Shortfall] = []
    if not prop.is_sometimes:
        is_waiting = _waits_for_coverage(state)
        shortfalls += _find_unresolved_runs(prop, state)
        shortfalls += _find_missing_runs(prop, state, ending)
        shortfalls += _find_policy_conflict(prop, state)
        shortfalls += _find_unfired_faults(state, is_waiting=is_waiting)
        shortfalls += _find_low_share(state)
        shortfalls += _find_unused(prop, state, ending, is_waiting=is_waiting)
        shortfalls += find_exceptions(prop, state)
        shortfalls += _find_missing_notes(prop, state)
    elif not state.totals_for(prop.claim).tallies[prop.claim].failures:
        # One witness suffices, whatever the other runs did. Until then, these may be why there is none.
        shortfalls.append(Shortfall("witness", needs_more_seeds=state.has_seeds_left))
        shortfalls += _find_unresolved_runs(prop, state)
        shortfalls += _find_unfired_faults(state, is_waiting=False)
        shortfalls += _find_missing_notes(prop, state)
    if ending.why_unchecked:
        is_accepted = ending.is_check_killed and state.policy.accepts("killed")
        shortfalls.append(Shortfall("determinism", is_accepted=is_accepted))
    return shortfalls


def count_required_runs(state: CampaignState, ending: Ending) -> int:
    """Return the number of conclusive runs that a claim needs.

    A campaign with few seeds needs only one run per `SEEDS_PER_RUN` seeds, unless it was cut short.
    """
    if ending.cut_short:
        return min(state.quota.runs, state.seed_count)
    return min(state.quota.runs, ceil(state.seed_count / SEEDS_PER_RUN))


def list_unfired(totals: RunTotals, quota: Quota) -> list[str]:
    """Return the kinds of fault that have not had an effect, or had to be omitted."""
    unfired = [kind for kind in quota.fault_kinds if not totals.fired[kind]]
    if POWER_LOSS not in unfired and has_omitted_power_loss(totals):  # by default, it is only a cause of crashes
        unfired.append(POWER_LOSS)
    return unfired


def has_omitted_power_loss(totals: RunTotals) -> bool:
    """Return whether a power loss only stopped its machine. Those of other nodes, or at other times, do not replace it."""
    entries = (each for tally in totals.tallies.values() for each in tally.entries.values())
    return any(each.code == OMITTED_POWER_LOSS for each in entries)


def list_unserved(totals: RunTotals, ending: Ending) -> list[str]:
    """Return the actions that have not succeeded."""
    return sorted(name for name, count in totals.successes.items() if not count and name not in ending.successful)


def _find_unresolved_runs(prop: Property, state: CampaignState) -> Iterator[Shortfall]:
    """Yield the runs without a verdict, which may be exactly those that fail."""
    for prefix, totals in (("", state.totals), ("corpus-", state.corpus)):
        tally = totals.tallies[prop.claim]
        if tally.killed.runs:
            name = f"{prefix}killed"
            yield Shortfall("killed", name, is_accepted=state.policy.accepts(name))
        if tally.undecided.first is not None and tally.undecided.first.rules.must_be_decided:
            name = f"{prefix}undecided"
            yield Shortfall("undecided", name, is_accepted=state.policy.accepts(name))


def _find_missing_runs(prop: Property, state: CampaignState, ending: Ending) -> Iterator[Shortfall]:
    tally = state.totals.tallies[prop.claim]
    required = count_required_runs(state, ending)
    if prop.needs_only_one_run:
        lacks_seeds = state.totals.taken < required
        if lacks_seeds or not tally.runs:
            yield Shortfall("runs", needs_more_seeds=lacks_seeds and state.has_seeds_left)
    elif tally.runs < required:
        yield Shortfall("runs", needs_more_seeds=state.has_seeds_left and not _is_hopeless(tally, state))
    # A time limit is a budget that the user has chosen, so only an interrupt withholds a pass by itself.
    if ending.cut_short and ending.is_interrupted:
        yield Shortfall("stopped")
    if ending.why_untried:
        yield Shortfall("untried-plan")


def _is_hopeless(tally: ClaimTally, state: CampaignState) -> bool:
    """Return whether all seeds would give less than half of the required runs, at the rate so far."""
    if state.policy.runs_all_seeds or state.totals.taken < state.quota.runs:
        return False
    projected = tally.runs * state.seed_count / state.totals.taken
    return projected < state.quota.runs / 2


def _find_policy_conflict(prop: Property, state: CampaignState) -> Iterator[Shortfall]:
    tally = state.totals.tallies[prop.claim]
    if tally.policies and not tally.fitting_policies:
        yield Shortfall("policy")


def _waits_for_coverage(state: CampaignState) -> bool:
    """Return whether the campaign still waits for faults, actions and features that have not occurred."""
    wait = FAULT_WAIT_FACTOR * state.quota.runs
    if state.group.variant == "reference":
        wait *= 2
    if state.policy.requires_faults and len(list_unfired(state.totals, state.quota)) > UNFIRED_MAX:
        wait //= 2
    return state.has_seeds_left and state.totals.taken < max(wait, state.quota.fault_wait_min)


def _find_unfired_faults(state: CampaignState, *, is_waiting: bool) -> Iterator[Shortfall]:
    for kind in list_unfired(state.totals, state.quota):
        if _is_required(kind, state):
            is_accepted = state.policy.accepts(f"fault:{kind}")
            yield Shortfall("fault", kind, needs_more_seeds=is_waiting, is_accepted=is_accepted)
        else:
            yield Shortfall("fault", kind, is_accepted=True)


def _is_required(kind: str, state: CampaignState) -> bool:
    """Return whether a pass needs an effect of a kind of fault that has had none. A named profile needs any one."""
    if kind == POWER_LOSS and has_omitted_power_loss(state.totals):
        return True
    for name in state.group.named_faults:
        members = PROFILES.get(name, (name,))
        if kind in members and not any(state.totals.fired[each] for each in members):
            return True
    return state.policy.requires_faults and kind != SERVICE_PARTITION  # Perhaps only the clients use the services.


def _find_low_share(state: CampaignState) -> Iterator[Shortfall]:
    if state.totals.completed < state.policy.share_min * state.totals.without_known_failure:
        yield Shortfall("share")


def _find_unused(prop: Property, state: CampaignState, ending: Ending, *, is_waiting: bool) -> Iterator[Shortfall]:
    """Yield the actions and features that never worked."""
    if not prop.needs_requests:
        return
    totals = state.totals
    needs_more_seeds = is_waiting and not totals.serves_nothing
    for action in list_unserved(totals, ending):
        if action in totals.refusable:
            yield Shortfall("action", action, is_accepted=True)
        else:
            yield Shortfall("action", action, needs_more_seeds, state.policy.accepts(f"action:{action}"))
    uses = totals.tallies[prop.claim].features
    for feature in select_features(prop.features, uses):
        if not uses[key_of(feature)]:
            is_essential = isinstance(feature, RuleFeature) and feature.is_essential
            is_accepted = not is_essential and state.policy.accepts(f"feature:{feature.name}")
            yield Shortfall("feature", feature.name, needs_more_seeds, is_accepted)


def find_exceptions(prop: Property, state: CampaignState) -> Iterator[Shortfall]:
    """Yield the exceptions that may not be mere crashes, and that no claim of the group has checked."""
    forbidden = state.group.forbidden_exceptions
    is_accepted = state.policy.accepts("exceptions") or state.policy.accepts("panic")  # They are synonyms.

    def forbids(*, is_mistake: bool) -> bool:
        return forbidden == "all" or (forbidden == "mistakes" and is_mistake)

    for site, (error, _) in state.totals.errors.items():
        if forbidden == "panics" and error.type == "PanicException":
            yield Shortfall("panic", site, is_accepted=is_accepted)
        elif forbids(is_mistake=error.is_mistake):
            yield Shortfall("exception", site, is_accepted=is_accepted)
    # A checker reports the exceptions that did not crash a node.
    for entry in state.totals.tallies[prop.claim].entries.values():
        if entry.kind == "exception" and forbids(is_mistake=entry.code == MISTAKE):
            yield Shortfall("exception", entry.name, is_accepted=is_accepted)
        elif entry.code == VANISHED:
            yield Shortfall("assertion", entry.name, is_accepted=state.policy.accepts("assertions"))


def _find_missing_notes(prop: Property, state: CampaignState) -> Iterator[Shortfall]:
    """Yield the lack of notes. If it is accepted, the claim does not apply, and the other claims decide."""
    if prop.claim in state.notes.awaited:
        yield Shortfall("notes", needs_more_seeds=True)
    elif prop.claim in state.notes.absent:
        may_apply = state.notes.may_have_missed(are_all_known=not state.totals.without_known_failure)
        yield Shortfall("notes", is_accepted=not may_apply)
