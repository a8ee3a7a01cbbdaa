"""What a run of a Maelstrom program leaves untested. Only a fault that a search missed changes the verdict."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final

from ...checkers.coverage import add_entries
from ...checkers.invariants.log_records import transactions
from ...checkers.verdict import Refuted, Verdict
from ...histories.acceptance import is_accepted
from ...histories.coverage import CoverageEntry
from ...histories.event import Kind
from ...histories.text import escape
from ...histories.values import identity, to_json
from ..fault_names import split_faults
from ..faults.nodes import CRASHES
from ..plan import Plan
from ..programs.go.package import find_package
from ..simulator.run import Run
from .plans import LOCAL_LINK, NEMESES, read_settings

FAILED_ASSERTION: Final = re.compile(
    rb"^(?:(?:Exception in thread .* java\.lang\.)?AssertionError\b|assertion (?:`.*` )?failed).*", re.MULTILINE
)
"""Matches the line that Python, Node.js, Java and Rust print for a failed assertion."""

NOT_EXPLORED: Final = {
    "races": "races between the threads of a node were not explored; --time real can show them",
    "data-races": "goroutines switched only at locks, channels and atomics (not of uintptr or unsafe.Pointer); "
    "requests rarely coincide with timers; `go test -race` finds data races",
    "request-races": "no node had two clients, so races between requests were not explored; pass --concurrency 2n",
    "unsynced-files": "a kill keeps the files that were not synced, so a missing fsync goes unnoticed",
    "equal-clock-readings": "two readings of a node's clock never fall in the same microsecond, as real ones can",
    "refused-cas": "a refused cas is not checked against the key's value, as in Maelstrom",
    "lost-commits": "a committed offset that is lost or goes backward is not detected, as in Maelstrom",
}
"""What virtual time, a kill and the checkers hide, by its name in the JSON output."""

MAIN_KINDS: Final = ("partition", "loss", "delay", "duplication", "crash", "pause", "wipe")
"""The kinds of fault that a search names if it was not asked for them."""


def with_gaps(verdict: Verdict, run: Run, *, has_threads: bool) -> Verdict:
    """Return the verdict with what was not explored, tried or polled, unless it refutes."""
    if isinstance(verdict, Refuted):
        return verdict
    hidden = list(_not_explored(run.plan, has_threads=has_threads))
    notes = (*verdict.notes, *(NOT_EXPLORED[name] for name in hidden))
    verdict = replace(verdict, notes=notes, evidence={**verdict.evidence, "not_explored": hidden})
    if not read_settings(run.plan).is_search:  # see `with_search_gaps`
        verdict = _with_untried(verdict, _untried(run))
    return _with_unpolled_sends(verdict, run) if run.plan.workload == "kafka" else verdict


def with_logged_assertions(verdict: Verdict, logs: Mapping[str, bytes], accept: Collection[str]) -> Verdict:
    """Return the verdict with an unchecked entry if a node logged a failed assertion that it survived, as in a thread."""
    for node, log in sorted(logs.items()):
        if found := FAILED_ASSERTION.search(log):
            reason = f"{node} logged {escape(found[0].decode(errors='replace').strip()):.200}"
            entry = CoverageEntry(
                kind="run", name="assertions", treatment="unchecked", reason=reason, remedy="see the node's log"
            )
            return add_entries(verdict, [entry], accept=accept)
    return verdict


def with_search_gaps(
    verdict: Verdict, kinds: Collection[str], tried: Collection[str], accept: Collection[str]
) -> Verdict:
    """Return the verdict of a search without a failure. It is not upheld unless each of its `kinds` of fault was `tried`."""
    untried = split_faults((kind for kind in MAIN_KINDS if kind not in kinds), NEMESES)
    missed = split_faults((kind for kind in kinds if kind not in tried), NEMESES)
    entries = (
        CoverageEntry(
            kind="fault",
            name=name,
            treatment="unchecked",
            reason="began in no finished run",
            remedy="raise --runs or --max-time",
        )
        for name in missed
    )
    accepted = (*accept, *missed) if is_accepted("run", "undecided", accept) else accept
    return add_entries(_with_untried(verdict, untried), entries, accept=accepted)


def _not_explored(plan: Plan, *, has_threads: bool) -> Iterator[str]:
    assert plan.program is not None
    is_virtual_go = plan.program.time == "says" and find_package(plan.program) is not None
    if is_virtual_go:
        yield "data-races"
        if not read_settings(plan).is_search and all(each.client < plan.nodes for each in plan.operations):
            yield "request-races"
    elif plan.program.time != "real" and has_threads:
        yield "races"
    kinds = {*plan.profile.split(","), *(fault.fault for fault in plan.faults)}
    if not kinds.isdisjoint(CRASHES):
        yield "unsynced-files"
    if plan.workload == "unique-ids" and (is_virtual_go or plan.program.time == "preload"):
        yield "equal-clock-readings"
    if plan.workload == "lin-kv":
        yield "refused-cas"
    if plan.workload == "kafka":
        yield "lost-commits"


def _with_untried(verdict: Verdict, names: Iterable[str]) -> Verdict:
    entries = (
        CoverageEntry(kind="fault", name=name, treatment="ignored", reason="not tried", code="untried")
        for name in names
    )
    return replace(verdict, coverage=verdict.coverage.with_entries(entries))


def kinds_begun(run: Run) -> set[str]:
    """Return the kinds of the faults that began in the run."""
    return {run.plan.faults[index].fault for index in run.began_ns}


def _untried(run: Run) -> list[str]:
    began = kinds_begun(run)
    has_latency = "delay" in began or any(link.delay != LOCAL_LINK.delay for link in run.plan.links.values())
    return [name for name, kind in NEMESES.items() if kind not in began] + ([] if has_latency else ["latency"])


def _with_unpolled_sends(verdict: Verdict, run: Run) -> Verdict:
    """Count the acknowledged sends that no final poll returned, even if an earlier poll did."""
    txns = [each for each in transactions(run.evidence.history) if each.operation.outcome is Kind.OK]
    finals = (each for each in txns if (each.operation.invoked_ns or 0) >= run.plan.phases.final_ns)
    polled = {(value.key, identity(value.value)) for each in finals for value in each.polled}
    sends = [sent for each in txns for sent in each.sent]
    missing = [sent for sent in sends if (sent.key, identity(sent.value)) not in polled]
    verdict = replace(verdict, evidence={**verdict.evidence, "missing_from_final_polls": len(missing)})
    if not missing:
        return verdict
    note = (
        f"the final polls missed {len(missing):,} of {len(sends):,} acknowledged sends, which may be lost or delayed "
        f"(first: {to_json(missing[0].value)} at offset {missing[0].offset} of log {missing[0].key})"
    )
    operations, final_ns = run.evidence.history.operations, run.plan.phases.final_ns
    if any(each.outcome is Kind.INFO and (each.invoked_ns or 0) >= final_ns for each in operations):
        note += "; a final poll got no answer, after which its client polls no log, so raise --client-timeout"
    return replace(verdict, notes=(*verdict.notes, note))
