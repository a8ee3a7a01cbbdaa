"""Words the shortfalls of a claim. It decides nothing: `harness/campaigns/requirements.py` has the rules."""

from __future__ import annotations

from typing import Final, assert_never

from ..harness.campaigns.features import RuleFeature
from ..harness.campaigns.requirements import count_required_runs, has_omitted_power_loss
from ..harness.faults.crash_causes import POWER_LOSS
from ..harness.modules import names_service
from ..platforms import shell
from ..usercode.ownership import display_path
from .conformance.exceptions import exception_claim
from .results import describe_policies
from .run_coverage import RunAccount

ACCEPT_ALL_OPTION: Final = '--accept-undecided (in pytest, undecided="accept")'


def describe_pass(account: RunAccount) -> str:
    """Return the reason of an upheld claim."""
    reason = f"no violation in {_count_runs(account)}"
    if account.tally.policies:
        reason += f"; {describe_policies(account.tally.fitting_policies)}"
    return reason + _cut_short_note(account)


def describe_shortfalls(account: RunAccount) -> str:
    """Return the reason of an undecided claim: its first shortfall that is not accepted, and the others of that sort."""
    first = account.blocking[0]
    match first.kind:
        case "witness":
            return f"no witness in {_count_runs(account)}{_why_few_runs(account)}"
        case "killed" | "undecided":
            return _describe_unresolved_runs(account)
        case "runs" | "notes":  # No run counts without the notes.
            required = count_required_runs(account.campaign, account.ending)
            return f"only {_count_runs(account)} of the {required} needed{_why_few_runs(account)}"
        case "stopped":
            return f"no violation in {_count_runs(account)}{_why_few_runs(account)}"
        case "untried-plan":
            return f"a plan that failed during the calibration was not repeated; {account.ending.why_untried}"
        case "policy":
            conflict = f"each run fits a policy, but no policy fits all of them{_why_few_runs(account)}"
            return f"{conflict}\nSet `policy` to get a counterexample"
        case "fault":
            return _describe_unfired_faults(account)
        case "share":
            return _describe_low_share(account)
        case "action" | "feature":
            return _describe_unused(account)
        case "panic":
            error, count = account.totals.errors[first.name]
            found = f"native code panicked at {error.location}, first with seed {count.seed}"
            return f"{found}\nTo count a panic as a crash of the node, pass --accept panic"
        case "exception":
            return _describe_exception(account, first.name)
        case "assertion":
            return f"{first.name}\nIf it is expected, pass --accept assertions"
        case "determinism":
            reason = f"the determinism check did not finish: {account.ending.why_unchecked}"
            if account.ending.is_check_killed:
                reason += "; raise --run-timeout, or pass --accept killed"
            return reason
        case _:
            assert_never(first.kind)


def _count_runs(account: RunAccount) -> str:
    runs = account.tally.runs
    return f"{runs} conclusive run{'' if runs == 1 else 's'}"


def _cut_short_note(account: RunAccount) -> str:
    if not account.ending.cut_short:
        return ""
    return f"; {account.ending.cut_short}"


def _why_few_runs(account: RunAccount) -> str:
    """Return the clauses that say why the campaign ended early, and why most of the ignored runs were ignored."""
    text = _cut_short_note(account)
    if account.tally.reasons:
        reason, count = min(account.tally.reasons.items(), key=lambda item: (-item[1], item[0]))
        text += f" ({count} {'run was' if count == 1 else 'runs were'} ignored: {reason})"
    campaign = account.campaign
    has_other_cause = account.ending.cut_short or account.totals.serves_nothing
    if campaign.policy.is_timed and campaign.lacks_evidence and not has_other_cause:
        text += "; the search ended too soon, so raise --search-for"
    return text


def _describe_unresolved_runs(account: RunAccount) -> str:
    lines = []
    for entry in account.unresolved_entries():
        if entry.treatment == "unchecked":
            runs = f"{entry.count:,} {'run was' if entry.count == 1 else 'runs were'}"
            lines.append(f"{runs} {entry.name.removeprefix('corpus-')} and could hide a violation; {entry.reason}")
            if entry.remedy:
                lines.append(f"To rerun that seed: {entry.remedy}")
    folder = account.campaign.totals.killed_folder
    if folder is not None:
        lines.append(f"To repeat the killed run: {shell.join(['upheld', 'replay', display_path(folder)])}")
        lines.append("If it was killed for being slow, raise --run-timeout")
    lines.append(f"To base the verdict on the other runs, pass {ACCEPT_ALL_OPTION}")
    return "\n".join(lines)


def _describe_unfired_faults(account: RunAccount) -> str:
    group = account.campaign.group
    unfired = [each.name for each in account.blocking if each.kind == "fault"]
    kinds = ", ".join(unfired)
    field = "faults" if names_service(group.origin) else "budget"
    if not group.kinds:
        return (
            f"no fault was injected, because the system rules out those of the claim: {kinds}\n"
            f"Allow them in its `{field}`, or pass --beyond-budget. To decide without them, pass --faults calm"
        )
    if POWER_LOSS in unfired and has_omitted_power_loss(account.totals):
        return (
            "a power loss only stopped the machine, because syncs of its C code were invisible\n"
            "To test them, use `Service.from_command(..., as_executable=True)`. "
            f"To decide without them, pass --accept {POWER_LOSS}"
        )
    if spared := [kind for kind in unfired if kind in group.spared]:
        return (
            f"these faults are unsupported or outside the fault budget: {', '.join(spared)}\n"
            f"Allow them in its `{field}`, or pass --beyond-budget. "
            f"To decide without them, pass {account.fired_faults_option()}"
        )
    return (
        f"these faults never had an effect: {kinds}{_cut_short_note(account)}\n"
        f"Raise --runs. If they cannot affect the system, remove them from its `{field}`, "
        f"or pass {account.fired_faults_option()}\n"
        f"To decide without them, pass {ACCEPT_ALL_OPTION}"
    )


def _describe_low_share(account: RunAccount) -> str:
    runs = account.totals.without_known_failure
    reached = 100 * account.totals.completed / runs
    required = 100 * account.campaign.policy.share_min
    return f"only {reached:.1f}% of {runs:,} runs completed enough operations during faults; {required:g}% required"


def _describe_unused(account: RunAccount) -> str:
    lines = []
    rules = {("feature", each.name): each for each in account.claim.features if isinstance(each, RuleFeature)}
    for entry in account.feature_entries():
        if entry.treatment != "unchecked":
            continue
        rule = rules.get((entry.kind, entry.name))
        if rule is None:
            kind = "action" if entry.kind == "operation" else entry.kind
            lines.append(f"the {kind} {entry.name} never worked: {entry.reason}")
            lines.append(f"To test it, {entry.remedy}. To decide without it, pass --accept {kind}:{entry.name}")
        elif rule.is_essential:
            lines.append(f"nothing was proven: {entry.reason}; {entry.remedy}")
        else:
            lines.append(f"{entry.reason}; {entry.remedy}. To decide without it, pass --accept {entry.name}")
    return "\n".join(lines)


def _describe_exception(account: RunAccount, site: str) -> str:
    claim = exception_claim(account.registry.claims_of(account.campaign.group.system.name))
    assert claim is not None, "only the claim about exceptions forbids them"
    return (
        f"a handler raised an exception: {site}\n"
        f"`upheld conform` explains it if {claim.id} is also selected. To count it as a crash, pass --accept exceptions"
    )
