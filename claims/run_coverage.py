"""The coverage of a claim that is tested by runs: how each run counted, missed faults and actions, and exceptions."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

import msgspec

from ..harness.campaigns.campaign import KNOWN_FAILURE, Campaign, RunCount
from ..harness.faults import without_passive
from ..harness.modules import names_service, names_suite
from ..harness.swarm import ROUNDS
from ..histories.coverage import Coverage, CoverageEntry, Treatment
from ..histories.node_error import MISTAKE, NodeError
from ..platforms import shell
from ..usercode.ownership import display_path
from .action_coverage import action_entries, field_entries
from .claim import Claim, Trials
from .conformance.exceptions import exception_claim, find_forbidden_exception
from .conformance.suite import needs_requests
from .registry import Registry
from .services.coverage import VANISHED, by_relevance, untried_calls, untried_faults

ACCEPT_ADVICE: Final = (
    'To count such runs as failures and decide on the rest, pass --accept-undecided (in pytest, undecided="accept")'
)


@dataclass(frozen=True, kw_only=True)
class RunAccount:
    """Accounts for the runs of one claim.

    Attributes:
        claim: The claim.
        campaign: The campaign that decides it.
        corpus: The campaigns over saved plans that ran before it.
        successful: The actions that completed ok in any run of the same system and variant.
        registry: The registry of the claim.
        accepts: Returns whether the user accepts the entry with a given name.
    """

    claim: Claim
    campaign: Campaign
    corpus: Sequence[Campaign]
    successful: Collection[str]
    registry: Registry
    accepts: Callable[[str], bool]

    @property
    def unresolved(self) -> int:
        """The number of seeds that were undecided or killed, and so may have failed."""
        tally = self.campaign.tallies[self.claim.id]
        return tally.undecided.runs + tally.killed.runs

    def coverage(self) -> Coverage:
        """Return the coverage. It has no entry for a kind of run that did not occur."""
        tally = self.campaign.tallies[self.claim.id]
        vacuous, rechecked = tally.vacuous, "reached a step or event limit, and repeated with a larger one"
        entries = [
            _runs_entry("conclusive", "checked", tally.runs, "decided, with the claim at risk"),
            _runs_entry("vacuous", "ignored", vacuous.runs, f"the first, with seed {vacuous.seed}: {vacuous.reason}"),
            _runs_entry("known", "ignored", tally.reasons[KNOWN_FAILURE], KNOWN_FAILURE),
            _runs_entry("rechecked", "checked", tally.rechecked, rechecked),
            *self._unresolved_entries(),
        ]
        errors = [(error, count.runs, count.seed) for error, count in self.campaign.errors.values()]
        actions = () if tally.failures else (*action_entries(self.claim, tally.steps), *field_entries(tally.fields))
        runs = (each for each in entries if each.count)
        others = [*error_entries(errors), *tally.entries.values()]
        if names_service(self.campaign.group.origin):
            group, seeds = self.campaign.group, self.campaign.seeds[: self.campaign.taken]
            untried = () if tally.failures else (*untried_faults(group), *untried_calls(group, seeds))
            others = [*untried, *by_relevance(others)]
        return Coverage((*runs, *self._fault_entries(), *self._feature_entries(), *actions, *others))

    def blocking_reason(self) -> str:
        """Return why the undecided and killed runs keep the claim from being upheld, or "" if they do not."""
        lines = []
        for each in self._unresolved_entries():
            if each.count and each.treatment == "unchecked":
                runs = f"{each.count:,} {'run was' if each.count == 1 else 'runs were'}"
                lines.append(f"{runs} {each.name.removeprefix('corpus-')} and could hide a violation; {each.reason}")
                lines += [f"To rerun that seed: {each.remedy}"] if each.remedy else []
        return "\n".join((*lines, ACCEPT_ADVICE)) if lines else ""

    def unused_reason(self) -> str:
        """Return which actions and features keep the claim from being upheld because they never worked, or ""."""
        lines = []
        for each in self._feature_entries():
            if each.treatment == "unchecked":
                kind = "action" if each.kind == "operation" else each.kind
                lines.append(f"the {kind} {each.name} never worked: {each.reason}")
                lines.append(f"To test it, {each.remedy}. To decide without it, pass --accept {kind}:{each.name}")
        return "\n".join(lines)

    def panic_reason(self) -> str:
        """Return the panic of native code, or in a suite any exception, that keeps the claim from being upheld, or ""."""
        group = self.campaign.group
        if group.mutants or self.claim.kind == "sometimes" or self.accepts("panic"):
            return ""
        if names_suite(group.origin):
            return self._unchecked_exception_reason()
        for error, count in self.campaign.errors.values():
            if error.type == "PanicException":
                found = f"native code panicked at {error.location}, first with seed {count.seed}"
                return f"{found}\nTo count a panic as a crash of the node, pass --accept panic"
        return ""

    def assertion_reason(self) -> str:
        """Return the assertion of a service that keeps the claim from being upheld although it may be expected, or ""."""
        found = [each.name for each in self.campaign.tallies[self.claim.id].entries.values() if each.code == VANISHED]
        if not found or self.accepts("assertions"):
            return ""
        return f"{found[0]}\nIf it is expected, pass --accept assertions"

    def _unchecked_exception_reason(self) -> str:
        """Return the first exception in these runs if the suite's claim about exceptions did not check them, or ""."""
        claim = exception_claim(self.registry.claims_of(self.campaign.group.system.name))
        if claim is None or claim.id in self.campaign.tallies:
            return ""
        if (raised := find_forbidden_exception(claim, self.coverage())) is None:
            return ""
        return (
            f"a handler raised an exception: {raised.name}\n"
            f"`upheld conform` explains it if {claim.id} is also selected. To count it as a crash, pass --accept panic"
        )

    def _feature_entries(self) -> Iterator[CoverageEntry]:
        """Yield an entry for each action of the workload that never succeeded, and for each feature of the claim."""
        if self.claim.kind == "sometimes" or not needs_requests(self.claim):
            return
        for action in sorted(name for name in self.campaign.successes if name not in self.successful):
            yield CoverageEntry(
                kind="operation",
                name=action,
                treatment=self._treatment(f"action:{action}", is_required=action not in self.campaign.refusable),
                reason="no such operation completed ok",
                remedy="make the nodes serve it, or raise --runs",
            )
        uses = self.campaign.tallies[self.claim.id].features
        for feature in self.claim.features:
            entry = partial(CoverageEntry, kind="feature", name=feature.name)
            if uses[feature.name]:
                yield entry(treatment="checked", count=uses[feature.name])
            else:
                treatment = self._treatment(f"feature:{feature.name}")
                reason = feature.reason if feature.name in uses else "no run shows that it did"
                yield entry(treatment=treatment, reason=reason, remedy=feature.remedy)

    def _unresolved_entries(self) -> Iterator[CoverageEntry]:
        """Yield the entries for killed and undecided runs.

        A corpus plan was shrunk to the least on which other code fails, so it often lacks what a verdict on this code
        needs. It is an addition to the seeds, and only its being killed counts against the claim.
        """
        for campaign in (self.campaign, *self.corpus):
            tally = campaign.tallies[self.claim.id]
            killed, undecided = tally.killed, tally.undecided
            if campaign.group.saved_plans:
                yield _runs_entry(
                    "corpus-killed", self._treatment("corpus-killed"), killed.runs, f"in the corpus, {killed.reason}"
                )
                yield _runs_entry("corpus-undecided", "ignored", undecided.runs, undecided.reason)
                continue
            if killed.runs:
                command = self._rerun_command(killed, is_for_claim=False)
                yield _runs_entry("killed", self._treatment("killed"), killed.runs, killed.reason, command)
            if undecided.runs:
                run = campaign.name_run(undecided.seed)
                reason, command = f"{run}: {undecided.reason}", self._rerun_command(undecided)
                yield _runs_entry("undecided", self._treatment("undecided"), undecided.runs, reason, command)

    def _treatment(self, name: str, *, is_required: bool = True) -> Treatment:
        """Return the treatment of something that could hide a failure. Nothing can hide one that was found."""
        if self.campaign.tallies[self.claim.id].failures:
            return "ignored"
        return "unchecked" if is_required and not self.accepts(name) else "accepted"

    def _fault_entries(self) -> Iterator[CoverageEntry]:
        campaign = self.campaign
        for kind in without_passive(campaign.group.kinds):
            if not campaign.fired[kind]:
                treatment = self._treatment(kind, is_required=kind in campaign.unfired_kinds)
                remedy = f"raise --runs, or pass {_fired_faults_option(campaign)}"
                yield CoverageEntry(
                    kind="fault", name=kind, treatment=treatment, reason="never had an effect", remedy=remedy
                )

    def _rerun_command(self, count: RunCount, *, is_for_claim: bool = True) -> str:
        """Return the command that repeats the first of these runs. A varied plan needs all the seeds before it."""
        group, by, seed = self.campaign.group, self.claim.by, count.seed
        if seed < 0:
            plan = group.extra_plans[seed]
            if plan.style != ROUNDS or seed in self.campaign.saved_names:  # no seed draws it
                return ""
            seed = plan.seed
        assert isinstance(by, Trials), f"{self.claim.id} must be tested by runs"
        first = self.campaign.seeds[0] if group.is_guided else seed
        options = {
            "--variant": "" if group.variant == "reference" else group.variant,
            "--mutant": "+".join(group.mutants),
            "--workload": "" if group.workload == by.workload else group.workload,
            "--faults": "" if group.profile == by.faults else group.profile,
            "--nodes": "" if group.nodes == by.nodes else str(group.nodes),
            "--determinism": "" if group.fences == "strict" else group.fences,
            "--guide": "spec" if group.is_guided else "",
        }
        words = [word for option, value in options.items() if value for word in (option, value)]
        words += ["--beyond-budget"] if group.beyond_budget else []
        seeds = ["--seed", str(first), "--runs", str(seed - first + 1)]
        origin, claim_origin = (
            self.registry.command_line_origin(by.system),
            self.registry.origin_of_claim(self.claim.id),
        )
        if claim_origin.endswith(".py") and claim_origin != origin:  # `upheld run` loads only one file
            start = ["verify", *map(display_path, filter(None, (claim_origin, origin)))]
        else:
            start = ["run", display_path(origin) if origin else by.system]
            start += ["--claim", self.claim.id] if is_for_claim else []
        return shell.join(["upheld", *start, *words, *seeds])


def unfired_advice(campaign: Campaign) -> str:
    """Return the remedies for fault kinds that never had an effect."""
    field = "faults" if names_service(campaign.group.origin) else "budget"
    return (
        f"Raise --runs. If they cannot affect the system, remove them from its `{field}`, or pass {_fired_faults_option(campaign)}\n"
        'To decide without them, pass --accept-undecided (in pytest, undecided="accept")'
    )


def _fired_faults_option(campaign: Campaign) -> str:
    """Return the option that selects only the fault kinds that had an effect."""
    return f"--faults {','.join(kind for kind in campaign.group.kinds if campaign.fired[kind]) or 'calm'}"


def error_entries(errors: Iterable[tuple[NodeError, int, int]]) -> Iterator[CoverageEntry]:
    """Yield an entry for each exception, given with the number of runs that raised it and the first of their seeds."""
    for error, runs, seed in errors:
        reason = f"first at {error.node} with seed {seed}{error.message and ': '}{error.message}"
        entry = CoverageEntry(kind="exception", name=error.site, treatment="interpreted", count=runs, reason=reason)
        yield msgspec.structs.replace(entry, code=MISTAKE) if error.is_mistake else entry


def _runs_entry(name: str, treatment: Treatment, count: int, reason: str, remedy: str = "") -> CoverageEntry:
    return CoverageEntry(kind="run", name=name, treatment=treatment, count=count, reason=reason, remedy=remedy)
