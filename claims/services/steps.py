"""The evidence that faults struck at the steps of an application, and its account in the coverage of a pass."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

from ...checkers.grouping import group_by
from ...harness.campaigns.features import RuleFeature, key_of
from ...harness.campaigns.run_group import RunGroup
from ...harness.faults.steps import REPLY_HELD, REPLY_LOST, STEP
from ...harness.services.campaign.tactics import planner_of
from ...harness.services.diagnostics import ABANDONED
from ...harness.services.plans.steps import Step, StepList
from ...harness.services.plans.trials import KILL, LONG_STALL, PAUSE, STALL_NS, Trial, list_trials
from ...histories.coverage import STEP_SUMMARY, CoverageEntry, Treatment
from ...histories.evidence import Evidence
from ...histories.text import counted
from ...impl.node import SECOND

NAMES: Final = {KILL: "a kill", REPLY_LOST: "a lost reply", REPLY_HELD: "a rival call", LONG_STALL: "a long stall"}
NAMED_MAX: Final = 3
"""The number of unreached steps that the first screen names."""


def count_struck(evidence: Evidence) -> Counter[str]:
    """Count the trials whose faults began in a run.

    A held reply has a rival only if a call started with it, and if the program kept the connection open until the end.
    """
    counts = Counter[str]()
    abandoned_ns = {note.facts[0] for note in evidence.diagnostics if note.kind == ABANDONED}
    for event in evidence.history.of("nemesis"):
        if STEP not in event.extra or event.time in abandoned_ns:
            continue
        calls = evidence.history.operations
        earlier = [each.action for each in calls if each.invocation < event.index]
        started = (each.action for each in calls if each.invocation > event.index and each.invoked_ns == event.time)
        rival = next(started, "") if event.action == REPLY_HELD else ""
        fault = LONG_STALL if "stall_ns" in event.extra else event.action
        if earlier:
            counts[_name_trial(fault, rival, earlier[-1], event.extra[STEP], event.extra["k"])] += 1
    return counts


def _name_trial(fault: str, rival: str, action: str, step: object, k: object) -> str:
    return f"{fault} {rival}".strip() + f" at {action}: {step} #{k}"


# It has no subject with the count 0, so a pass never waits for it.
STRUCK: Final = RuleFeature(name="steps", uses=count_struck, reason="struck", remedy="", is_essential=False)


def list_trial_runs(group: RunGroup) -> tuple[StepList | None, list[tuple[Trial, ...]]]:
    """Return the steps that a campaign has listed, or None if it tests no application, and the trials of each run."""
    planner = planner_of(group.system)
    if planner is None:
        return None, []
    found = planner.measurer.known_steps(group.nodes or planner.service.nodes)
    return found, list_trials(planner.service, found, group.profile) if found else []


def step_entries(group: RunGroup, uses: Mapping[str, int]) -> Iterator[CoverageEntry]:
    """Yield an entry for each step, and the caveats that sum them up. `uses` has the campaign's counts of features."""
    found, runs = list_trial_runs(group)
    if found is None:
        return
    caveat = partial(CoverageEntry, kind="caveat", treatment="ignored", code=STEP_SUMMARY)
    if not runs:
        yield caveat(name=f"only the random search ran: {found.gap or 'these faults apply to no step of a call'}")
        return

    # A correct lock may keep a rival from the step at which it would be crossed, so those trials are not counted.
    planned = [trial for run in runs for trial in run if not trial.is_crossed]
    missed = {trial for trial in planned if not _has_struck(trial, uses)}
    by_step = group_by(planned, lambda trial: trial.step)
    entries = [_describe(step, by_step[step], missed) for step in found.steps if step in by_step]
    yield from entries
    # A step with several rivals counts only if all of them have called.
    possible = Counter(fault for _, fault in {(each.step, each.fault) for each in planned})
    reached = possible - Counter(fault for _, fault in {(each.step, each.fault) for each in missed})
    counts = [f"{name} at {reached[fault]} of {possible[fault]}" for fault, name in NAMES.items() if possible[fault]]
    length = f" ({STALL_NS // SECOND} s each)" * bool(possible[LONG_STALL])  # a longer lease never expired
    remedy = "; raise --runs for the rest" * (len(runs) > len(group.trial_seeds))
    yield caveat(name=f"{counted(len(entries), 'step')}: {', '.join(counts)}{length}{remedy}")
    if unreached := [each.name for each in entries if not each.count]:
        yield caveat(name=f"no fault reached {_list_first(unreached)}")
    if found.expiry and PAUSE in group.kinds:
        pairs = _list_first([action if action == rival else f"{action} with {rival}" for action, rival in found.expiry])
        failure = next(iter(found.expiry.values()))
        yield caveat(name=f"no long stall was tried for {pairs}, since {failure} even if a minute passes between calls")
    if found.unlisted:
        yield caveat(name=f"other requests got only the random search: {_list_first(found.unlisted)}")
    if found.gap:
        yield caveat(name=f"other steps got only the random search: {found.gap}")


def _list_first(names: Sequence[str]) -> str:
    others = len(names) - NAMED_MAX
    return ", ".join(names[:NAMED_MAX]) + f" and {others} more" * (others > 0)


def _has_struck(trial: Trial, uses: Mapping[str, int]) -> bool:
    step, fault, rival, _ = trial
    return bool(uses.get(f"{key_of(STRUCK)}: {_name_trial(fault, rival, step.action, step.name, step.occurrence)}"))


def _name_fault(trial: Trial) -> str:
    if trial.rival in {"", trial.step.action}:
        return NAMES[trial.fault]
    return f"{NAMES[trial.fault]} {'with' if trial.fault == LONG_STALL else 'of'} {trial.rival}"


def _describe(step: Step, trials: Sequence[Trial], missed: set[Trial]) -> CoverageEntry:
    faults = {each: _name_fault(each) for each in trials}
    hits = [name for trial, name in faults.items() if trial not in missed]
    misses = [name for trial, name in faults.items() if trial in missed]
    parts = [f"on {step.node}" + f" at {' < '.join(step.lines)}" * bool(step.lines)]
    parts += [f"{verb} {', '.join(names)}" for verb, names in (("got", hits), ("missed", misses)) if names]
    treatment: Treatment = "checked" if hits else "ignored"
    return CoverageEntry(kind=STEP, name=step.label, treatment=treatment, count=len(hits), reason="; ".join(parts))
