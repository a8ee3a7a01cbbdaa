"""The coverage of a claim that is tested by runs: how each run counted, missed faults and actions, and exceptions."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from math import ceil

import msgspec

from ..harness.campaigns.campaign import Campaign
from ..harness.campaigns.executors import Limits
from ..harness.campaigns.executors.work import HANG_TIMEOUT_S, MEMORY_MAX
from ..harness.campaigns.features import key_of, select_features
from ..harness.campaigns.policy import TRIAL_SHARE
from ..harness.campaigns.requirements import (
    Ending,
    Shortfall,
    ShortfallKind,
    has_omitted_power_loss,
    list_unfired,
    list_unserved,
)
from ..harness.campaigns.run_group import RunGroup
from ..harness.campaigns.run_ids import RunId
from ..harness.campaigns.tallies import KNOWN_FAILURE, ClaimTally, RunTotals
from ..harness.faults.crash_causes import POWER_LOSS
from ..harness.modules import names_service
from ..harness.services.plans.faults import RESET
from ..histories.coverage import OMITTED_POWER_LOSS, Coverage, CoverageEntry, Treatment
from ..histories.node_error import MISTAKE, NodeError
from ..platforms import shell
from ..usercode.ownership import display_path
from .action_coverage import action_entries, field_entries
from .claim import Claim, Trials
from .conformance.suite import needs_requests
from .registry import Registry
lazy from .services.coverage import by_relevance, untried_calls, untried_faults
lazy from .services.steps import list_trial_runs, step_entries
lazy from .services.substitutions import substitution_entries


@dataclass(frozen=True, kw_only=True)
class RunAccount:
    """Accounts for the runs of one claim.

    Attributes:
        claim: The claim.
        campaign: The campaign that decides it.
        ending: How the command ended.
        blocking: The shortfalls of the claim that are not accepted.
        registry: The registry of the claim.
        limits: The limits of each run.
    """

    claim: Claim
    campaign: Campaign
    ending: Ending
    blocking: Sequence[Shortfall]
    registry: Registry
    limits: Limits

    @property
    def totals(self) -> RunTotals:
        return self.campaign.totals_for(self.claim.id)

    @property
    def tally(self) -> ClaimTally:
        return self.totals.tallies[self.claim.id]

    @property
    def unresolved(self) -> int:
        """The number of seeds that were undecided or killed, and so may have failed."""
        tally = self.tally
        return tally.undecided.runs + tally.killed.runs

    def coverage(self) -> Coverage:
        """Return the coverage. It has no entry for a kind of run that did not occur."""
        tally = self.tally
        vacuous, rechecked = tally.vacuous, "reached a step or event limit, and repeated with a larger one"
        entries = [
            _runs_entry("conclusive", "checked", tally.runs, "decided, with the claim at risk"),
            _runs_entry("vacuous", "ignored", vacuous.runs, f"the first, with seed {vacuous.seed}: {vacuous.reason}"),
            _runs_entry("known", "ignored", tally.reasons[KNOWN_FAILURE], KNOWN_FAILURE),
            _runs_entry("rechecked", "checked", tally.rechecked, rechecked),
            *self.unresolved_entries(),
        ]
        errors = [(error, count.runs, count.seed) for error, count in self.totals.errors.values()]
        actions = () if tally.failures else (*action_entries(self.claim, tally.steps), *field_entries(tally.fields))
        runs = (each for each in entries if each.count)
        others = [*error_entries(errors), *tally.entries.values()]
        group = self.campaign.group
        if names_service(group.origin):
            seeds = self.campaign.seeds[: self.totals.taken]
            calls = untried_calls(group, seeds, self.totals.successes)
            untried = () if tally.failures else (*untried_faults(group, self.totals.fired), *calls)
            steps = () if tally.failures else step_entries(group, tally.features)
            others = [*steps, *untried, *by_relevance(others)]
        others += substitution_entries(group.system.variant(group.variant))
        return Coverage((*runs, *self._fault_entries(), *self.feature_entries(), *actions, *others))

    def feature_entries(self) -> Iterator[CoverageEntry]:
        """Yield an entry for each action of the workload that never succeeded, and for each feature of the claim."""
        if self.claim.kind == "sometimes" or not needs_requests(self.claim):
            return
        unserved = "no such operation completed ok"
        if self.totals.unproven[KNOWN_FAILURE]:
            unserved += " in a run without a known failure"
        for action in list_unserved(self.totals, self.ending):
            yield CoverageEntry(
                kind="operation",
                name=action,
                treatment=self._treatment("action", action),
                reason=unserved,
                remedy="make the nodes serve it, or raise --runs",
            )
        uses = self.tally.features
        for feature in select_features(self.claim.features, uses):
            entry = partial(CoverageEntry, kind="feature", name=feature.name)
            if count := uses[key_of(feature)]:
                yield entry(treatment="checked", count=count)
            else:
                treatment = self._treatment("feature", feature.name)
                reason = feature.reason if key_of(feature) in uses else "no run shows that it did"
                yield entry(treatment=treatment, reason=reason, remedy=feature.remedy)

    def unresolved_entries(self) -> Iterator[CoverageEntry]:
        """Yield the entries for killed and undecided runs."""
        own = self.campaign.totals.tallies[self.claim.id]
        if (run := own.killed.first) is not None:
            command = self._rerun_command(run, is_for_claim=False)
            yield _runs_entry(
                "killed", self._treatment("killed", "killed"), own.killed.runs, own.killed.reason, command
            )
        if (run := own.undecided.first) is not None:
            treatment = self._treatment("undecided", "undecided")
            reason = f"{run.describe()}: {own.undecided.reason}"
            yield _runs_entry("undecided", treatment, own.undecided.runs, reason, self._rerun_command(run))
        corpus = self.campaign.corpus.tallies[self.claim.id]
        if corpus.killed.runs:
            treatment = self._treatment("killed", "corpus-killed")
            yield _runs_entry("corpus-killed", treatment, corpus.killed.runs, corpus.killed.reason)
        if corpus.undecided.runs:
            yield _runs_entry("corpus-undecided", "ignored", corpus.undecided.runs, corpus.undecided.reason)

    def _treatment(self, kind: ShortfallKind, name: str) -> Treatment:
        """Return the treatment of something that could hide a failure. Nothing can hide one that was found."""
        if self.tally.failures:
            return "ignored"
        if any(each.kind == kind and each.name == name for each in self.blocking):
            return "unchecked"
        return "accepted"

    def _fault_entries(self) -> Iterator[CoverageEntry]:
        for kind in list_unfired(self.totals, self.campaign.quota):
            entry = partial(CoverageEntry, kind="fault", name=kind, treatment=self._treatment("fault", kind))
            if kind == POWER_LOSS and has_omitted_power_loss(self.totals):
                yield entry(reason="had to be omitted", remedy="run the node as an executable", code=OMITTED_POWER_LOSS)
            else:
                yield entry(reason="never had an effect", remedy=f"raise --runs, or pass {self.fired_faults_option()}")

    def fired_faults_option(self) -> str:
        """Return the option that selects only the fault kinds that had an effect."""
        fired = [kind for kind in (*self.campaign.group.kinds, RESET, POWER_LOSS) if self.totals.fired[kind]]
        return f"--faults {','.join(fired) or 'calm'}"

    def _rerun_command(self, run: RunId, *, is_for_claim: bool = True) -> str:
        """Return the command that repeats a run, or "" if there is none. A varied plan, or trials, need the seeds before."""
        if not run.rules.follows_from_seed:
            return ""
        group, seed = self.campaign.group, run.seed
        first = self.campaign.seeds[0] if group.is_guided else seed
        words = list_run_words(self.claim, group, self.registry, is_for_claim=is_for_claim)
        runs = seed - first + 1
        if seed in group.trial_seeds[: len(list_trial_runs(group)[1])]:
            first = group.trial_seeds.start
            runs = ceil((seed - first + 1) / TRIAL_SHARE)
        seeds = ["--seed", str(first), "--runs", str(runs)]
        return shell.join([*words, *seeds, *_list_limit_options(self.limits)])


def list_run_words(claim: Claim, group: RunGroup, registry: Registry, *, is_for_claim: bool = True) -> list[str]:
    """Return the command that tests a claim, or else its whole system, with the runs of a group."""
    by = claim.by
    assert isinstance(by, Trials), f"{claim.id} must be tested by runs"
    origin = registry.command_line_origin(by.system)
    claim_origin = registry.origin_of_claim(claim.id)
    if claim_origin.endswith(".py") and claim_origin != origin:  # `upheld run` loads only one file
        start = ["verify", *map(display_path, filter(None, (claim_origin, origin)))]
    else:
        start = ["run", display_path(origin) if origin else by.system]
        start += ["--claim", claim.id] if is_for_claim else []
    return ["upheld", *start, *list_group_options(group, by)]


def _list_limit_options(limits: Limits) -> list[str]:
    """Return the options for the limits that differ from the defaults."""
    words = []
    if limits.hang_s != HANG_TIMEOUT_S:
        words += ["--run-timeout", f"{limits.hang_s:.10g}s"]
    if limits.memory_max != MEMORY_MAX:
        words += ["--memory", f"{limits.memory_max >> 20}M"]
    return words


def list_group_options(group: RunGroup, by: Trials) -> list[str]:
    """Return the options of `upheld run` with which a claim that is tested `by` these trials gets the runs of a group."""
    options = {
        "--variant": "" if group.variant == "reference" else group.variant,
        "--mutant": "+".join(group.mutants),
        "--workload": "" if group.workload == by.workload else group.workload,
        "--faults": "" if group.profile == by.faults else group.profile,
        "--nodes": "" if group.nodes in {None, by.nodes} else str(group.nodes),
        "--determinism": "" if group.fences == "strict" else group.fences,
        "--guide": "spec" if group.is_guided else "",
    }
    words = [word for option, value in options.items() if value for word in (option, value)]
    words += ["--beyond-budget"] if group.beyond_budget else []
    return words


def error_entries(errors: Iterable[tuple[NodeError, int, int]]) -> Iterator[CoverageEntry]:
    """Yield an entry for each exception, given with the number of runs that raised it and the first of their seeds."""
    for error, runs, seed in errors:
        reason = f"first at {error.node} with seed {seed}{error.message and ': '}{error.message}"
        entry = CoverageEntry(kind="exception", name=error.site, treatment="interpreted", count=runs, reason=reason)
        yield msgspec.structs.replace(entry, code=MISTAKE) if error.is_mistake else entry


def _runs_entry(name: str, treatment: Treatment, count: int, reason: str, remedy: str = "") -> CoverageEntry:
    return CoverageEntry(kind="run", name=name, treatment=treatment, count=count, reason=reason, remedy=remedy)
