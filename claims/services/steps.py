"""The evidence that faults struck at the steps of an application, and its account in the coverage of a pass."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Final

from ...harness.campaigns.features import RuleFeature, key_of
from ...harness.campaigns.run_group import RunGroup
from ...harness.faults.steps import REPLY_HELD, REPLY_LOST, STEP
from ...harness.services.plans.planner import Planner
from ...harness.services.plans.steps import Step, StepList, label_step
from ...harness.services.plans.trials import KILL, Trial, list_trials
from ...histories.coverage import STEP_SUMMARY, CoverageEntry, Treatment
from ...histories.evidence import Evidence
from ...histories.text import counted

NAMES: Final = {KILL: "a kill", REPLY_LOST: "a lost reply", REPLY_HELD: "a rival call"}
NAMED_MAX: Final = 3
"""The number of unreached steps that the first screen names."""


def count_struck(evidence: Evidence) -> Counter[str]:
    """Count the faults that began at each step in a run. A held reply counts only if a rival has started meanwhile."""
    counts = Counter[str]()
    for event in evidence.history.of("nemesis"):
        if STEP not in event.extra:
            continue
        calls = evidence.history.operations
        earlier = [each for each in calls if each.invocation < event.index]
        has_rival = any(each.invocation > event.index and each.invoked_ns == event.time for each in calls)
        if earlier and (has_rival or event.action != REPLY_HELD):
            label = label_step(earlier[-1].action, str(event.extra[STEP]), int(str(event.extra["k"])))
            counts[f"{event.action} at {label}"] += 1
    return counts


# It has no subject with the count 0, so a pass never waits for it.
STRUCK: Final = RuleFeature(name="steps", uses=count_struck, reason="struck", remedy="", is_essential=False)


def list_trial_runs(group: RunGroup) -> tuple[StepList | None, list[tuple[Trial, ...]]]:
    """Return the steps that a campaign has listed, or None if it tests no application, and the trials of each run."""
    planner = group.system.variants[group.variant].workloads.get(group.workload)
    if not isinstance(planner, Planner):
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

    planned = {(trial.step, trial.fault) for run in runs for trial in run}
    struck = {(step, fault) for step, fault in planned if uses.get(f"{key_of(STRUCK)}: {fault} at {step.label}")}
    entries = [_describe(step, planned, struck) for step in found.steps if any(each is step for each, _ in planned)]
    yield from entries
    possible = Counter(fault for _, fault in planned)
    reached = Counter(fault for _, fault in struck)
    counts = [f"{name} at {reached[fault]} of {possible[fault]}" for fault, name in NAMES.items() if possible[fault]]
    remedy = "; raise --runs for the rest" * (len(runs) > len(group.trial_seeds))
    yield caveat(name=f"{counted(len(entries), 'step')}: {', '.join(counts)}{remedy}")
    if unreached := [each.name for each in entries if not each.count]:
        others = len(unreached) - NAMED_MAX
        yield caveat(name=f"no fault reached {', '.join(unreached[:NAMED_MAX])}" + f" and {others} more" * (others > 0))
    if found.gap:
        yield caveat(name=f"other steps got only the random search: {found.gap}")


def _describe(step: Step, planned: set[tuple[Step, str]], struck: set[tuple[Step, str]]) -> CoverageEntry:
    hits = [name for fault, name in NAMES.items() if (step, fault) in struck]
    misses = [name for fault, name in NAMES.items() if (step, fault) in planned - struck]
    parts = [f"on {step.node}" + f" at {' < '.join(step.lines)}" * bool(step.lines)]
    parts += [f"{verb} {', '.join(names)}" for verb, names in (("got", hits), ("missed", misses)) if names]
    treatment: Treatment = "checked" if hits else "ignored"
    return CoverageEntry(kind=STEP, name=step.label, treatment=treatment, count=len(hits), reason="; ".join(parts))
