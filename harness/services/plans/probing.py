"""Short fixed runs that check that a service works without faults, and measure its timing.

The timers that a program sets say little: many poll a clock, or set long timeouts that never expire. So the time scale
comes from what clients see after the start, and after the restart of a node.

Each probe polls the service in one run, and stops when it has its answer. If the service never becomes ready in that way,
for example because an early request broke a client, it is started afresh after longer and longer waits.

A node that exits at its start may be waiting for a peer, or for some time to pass. If it has not used the network, it
cannot be waiting for a peer. It then gets its time in a run without the other nodes, which costs little.
The wait ends early if the node only repeats itself; see `find_stuck`.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from statistics import median_high
from typing import Any, Final, NamedTuple, Self

from msgspec.structs import replace

from ....histories.errors import PlanError
from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.text import join_all
from ....histories.trace import Note
from ....impl.node import MS, SECOND
from ...plan import Fault, Phases, Plan, PlannedOperation, write_plan
from ...simulator.node_errors import first_programming_error
from ...simulator.run import Run, run_plan
from ...system import System
from ..diagnostics import (
    EXITED,
    PENDING,
    Exit,
    describe_errors,
    describe_missing_call,
    describe_unreachable,
    describe_waiting,
    is_unanswered,
)
from ..localhost import LISTENED
from ..machines.host import ServiceHost
from ..machines.transport import splits_writes
from ..processes.output import format_failure, quote_first_process
from ..processes.start_watch import report_wait, watching_start
from .polling import PolledRun, ending_at, run_until
from .samples import with_numbered_arguments, with_unique_values
from .start_failures import (
    find_down,
    find_isolated_down,
    find_stuck,
    find_unready,
    have_others_tried,
    have_workers_settled,
    latest_time_ns,
)

STARTUP_WAITS_NS: Final = (50 * MS, SECOND, 4 * SECOND, 12 * SECOND, 40 * SECOND)
ALL_DOWN_WAIT_NS: Final = 4 * SECOND
"""If every node still crashes after this wait, none is waiting for another, and more restarts only delay the error.

With `time_scale`, the user may expect a slow start, so all of `STARTUP_WAITS_NS` are tried.
"""
SUSPECT_EXITS: Final = 3
"""The exits after which a node is run alone. Some servers exit once, after they have created their files."""
STARTUP_POLLS_NS: Final = (50 * MS, 500 * MS, *(each * SECOND for each in (1, 2, 3, 4, 6, 8, 12, 20, 30, 40)))
RECOVERY_POLLS_NS: Final = (
    *range(SECOND // 8, SECOND, SECOND // 8),
    *range(SECOND, 8 * SECOND, SECOND),
    *range(8 * SECOND, 33 * SECOND, 4 * SECOND),
)
STARTUP_MARGIN: Final = 2
"""Election timeouts are usually drawn from T to 2T, so another start or a failover may take this much longer."""
TIMEOUT_NS: Final = 2 * SECOND
DOWNTIME_NS: Final = 100 * MS
CALM_SCALES: Final = 8
"""The length of the run that looks for misdialed peers, in time scales. It is about that of the longest usual run."""

USUAL_ADVICE: Final = "Check `start`, `perform` and `actions`"
COMMAND_ADVICE: Final = (
    "Check the command and the client, and list what it supports in `actions`. If the program has fixed ports, set "
    "`port`"
)
PROJECT_ADVICE: Final = "Check the client and the service's variables, and list what it supports in `actions`"
LONGER_ADVICE: Final = "If it needs longer to start, set `time_scale`"
SPLIT_ADVICE: Final = (
    "It works if no TCP write arrives in two parts. One read may return part of a message, so read until it is complete. "
    "To look for other bugs first, set `split_writes=False`"
)


class ServiceTiming(NamedTuple):
    """The time until a service first answers, the latency of its slowest action, and its time scale."""

    startup_ns: int
    latency_ns: int
    scale_ns: int


@dataclass(kw_only=True)
class Probe:
    """Measures one configuration of a service.

    Attributes:
        system: The system that runs the service.
        host: The host of its machines.
        plan: A plan without operations or faults.
        samples: A few operations of each action.
        renews_values: Whether a repeated sample gets new values, which makes the polls a valid workload.
        numbers_calls: Whether each call needs a number of its own as its argument.
        targets: The nodes that clients contact.
        crashable: The nodes that may be restarted.
        scale_ns: The time scale that the user gave, or 0.
        advice: What to check if the service does not work for an unknown reason.
        quotes_output: Whether the error then quotes a server's output even if no node is to blame.
        polled: The run in which `start` polled the service.
        startup: The run in which the service became ready, or the last attempt.
    """

    system: System
    host: ServiceHost
    plan: Plan
    samples: Sequence[PlannedOperation]
    renews_values: bool
    numbers_calls: bool
    targets: Sequence[str]
    crashable: Sequence[str]
    scale_ns: int
    advice: str
    quotes_output: bool
    polled: PolledRun = field(init=False)
    startup: Run = field(init=False)

    @watching_start()
    def start(self) -> Self:
        """Run the service until it is ready, which the measurements need, and return this probe."""
        polls = [each for at_ns in STARTUP_POLLS_NS for each in self._round(at_ns)]
        self.startup = self.polled = self._poll(polls, TIMEOUT_NS, self._is_over_or_suspect)
        is_over = first_programming_error(self.polled.errors) or self._is_startup_over(self.polled.evidence)
        if not is_over and (suspect := _find_suspect(self.polled.evidence)):
            self.startup = self._run_alone(suspect)
            if suspect in find_isolated_down(self.startup.evidence):
                return self
            self.startup = self.polled = self._poll(polls, TIMEOUT_NS, self._is_startup_over)
        evidence = self.polled.evidence
        if first_programming_error(self.polled.errors) or self._works(evidence) or self._is_stuck(evidence):
            return self
        if self._may_have_asked_too_early(evidence):
            self.startup = self.start_repeatedly()
        elif self._longest_wait_ns > STARTUP_WAITS_NS[-1]:
            self.startup = self.start_repeatedly([self._longest_wait_ns])
        return self

    def start_repeatedly(self, waits_ns: Sequence[int] = STARTUP_WAITS_NS) -> Run:
        """Try the samples on each node in new runs, later and later, until each action succeeds. Return the last run."""
        for wait_ns in sorted({*waits_ns, self._longest_wait_ns}):
            run = self._run(self._round(wait_ns), max(TIMEOUT_NS, wait_ns // 4))
            if first_programming_error(run.errors) or self._works(run.evidence):
                break
            if self._stays_down(run.evidence, wait_ns):
                break
        return run

    def measure_startup(self, *, is_patient: bool) -> ServiceTiming:
        """Return the timing that the start shows, or raise `UsageError` if the service does not work without faults.

        With `is_patient`, the time of the start is rounded up to one of `STARTUP_WAITS_NS`.
        """
        self._require_working()
        run = self.startup
        succeeded = _succeeded(run.evidence)
        by_action = [[each for each in succeeded if each.action == sample.action] for sample in self.samples]
        latency_ns = max(
            median_high((op.completed_ns or 0) - (op.invoked_ns or 0) for op in group) for group in by_action
        )
        startup_ns = max(group[0].completed_ns or 0 for group in by_action)
        invoked_ns = max(group[0].invoked_ns or 0 for group in by_action)
        polled_ns = max(each.at_ns for each in run.plan.operations if each.at_ns <= invoked_ns)
        rounded_ns = next((each for each in STARTUP_WAITS_NS if each >= polled_ns), polled_ns)
        if not is_patient:
            rounded_ns = min(rounded_ns, STARTUP_MARGIN * polled_ns)
        startup_ns += rounded_ns - polled_ns
        return ServiceTiming(startup_ns, latency_ns, self.scale_ns or max(SECOND, startup_ns, 4 * latency_ns))

    def _require_working(self) -> None:
        run = self.startup
        if error := first_programming_error(run.errors):
            others = describe_errors(each for each in run.errors if each.node != error.node)
            raise _plan_error("\n".join([error.explain("in a run without faults"), *others]), run)
        if not self._works(run.evidence):
            raise _plan_error(self._explain(run), run)

    def nodes_to_restart(self) -> list[str]:
        """Return the first and the last node, and the leader if only one node accepts writes."""
        if self.scale_ns:
            return []
        nodes = [*self.crashable[:1], *self.crashable[-1:]]
        if len(self._serving) == 1:
            nodes += self._serving.intersection(self.crashable)
        return list(dict.fromkeys(nodes))

    def measure_recovery(self, restarted: str, timing: ServiceTiming, *, is_patient: bool) -> tuple[PolledRun, int]:
        """Return a run with a restart, and the time until a write succeeds and the node answers, even with a refusal.

        With `is_patient`, also wait until all nodes that accepted writes do so again. A former leader never does, so
        that can take a long run. What never happens does not add to the time.
        """
        crash = Fault(fault="crash", nodes=(restarted,), at_ns=timing.startup_ns, undo_after_ns=DOWNTIME_NS)
        up_ns = timing.startup_ns + DOWNTIME_NS
        answering = {each.node for each in _answered(self.startup.evidence)}

        def milestones_ns(evidence: Evidence) -> list[int | None]:
            written = _succeeded(evidence)
            awaited = [written]
            if restarted in answering:
                awaited.append([each for each in _answered(evidence) if each.node == restarted])
            if is_patient:
                awaited += [[each for each in written if each.node == node] for node in self._serving]
            return [min((each.completed_ns or 0 for each in group), default=None) for group in awaited]

        polls = [
            replace(self.samples[0], client=client, node=node, at_ns=up_ns + wait_ns)
            for wait_ns in RECOVERY_POLLS_NS
            for client, node in enumerate(self.targets)
        ]
        run = self._poll(polls, TIMEOUT_NS + timing.latency_ns, lambda seen: None not in milestones_ns(seen), crash)
        return run, max(each or up_ns for each in milestones_ns(run.evidence)) - up_ns

    def stay_calm(self, timing: ServiceTiming) -> Run:
        """Return a run without faults that is long enough for the nodes to open and dial all their ports."""
        operations = self._round(timing.startup_ns)
        last = replace(operations[0], at_ns=timing.startup_ns + CALM_SCALES * timing.scale_ns)
        return self._poll(
            [*operations, last], TIMEOUT_NS + timing.latency_ns, lambda seen: latest_time_ns(seen) >= last.at_ns
        )

    def uncontacted_nodes(self, timing: ServiceTiming) -> list[str]:
        """Return the nodes to which a connected client sends nothing, although its operation names them."""
        timeout_ns = TIMEOUT_NS + timing.latency_ns
        second_ns = timing.startup_ns + 2 * timeout_ns
        operations = [
            replace(self.samples[0], client=client, node=node, at_ns=at_ns)
            for at_ns in (timing.startup_ns, second_ns)
            for client, node in enumerate(self.targets)
        ]
        sends = self._run(operations, timeout_ns, trace="full").evidence.trace.of_kind("send")
        links = {(note.node, note.facts[1]) for note in sends if note.time >= second_ns}
        return [node for client, node in enumerate(self.targets) if (f"c{client}", node) not in links]

    def with_new_values(self, operations: Sequence[PlannedOperation]) -> Sequence[PlannedOperation]:
        """Return repeated samples with values or numbers of their own, if the service needs that and can have it."""
        if self.renews_values:
            return with_unique_values(operations)
        return with_numbered_arguments(operations) if self.numbers_calls else operations

    @cached_property
    def _serving(self) -> set[str]:
        """The nodes that accepted a write after the start."""
        return {str(each.node) for each in _succeeded(self.startup.evidence) if each.action == self.samples[0].action}

    def _round(self, at_ns: int) -> list[PlannedOperation]:
        return [replace(each, client=0, at_ns=at_ns, node=node) for node in self.targets for each in self.samples]

    def _is_startup_over(self, evidence: Evidence) -> bool:
        if first_programming_error(error for _, error in evidence.raised):
            return have_others_tried(evidence)
        if not self._works(evidence):
            if not find_unready(evidence)[1]:  # otherwise the admin has reported that
                seen = [*self._describe_failed(evidence), *describe_errors(each for _, each in evidence.raised[-1:])]
                report_wait(_choose_quoted(evidence), ". ".join(["the service did not work yet", *seen]))
            return self._stays_down(evidence, latest_time_ns(evidence))
        # Every node gets every sample, which shows who accepts writes, and whether the others return them.
        write = next(each for each in _succeeded(evidence) if each.action == self.samples[0].action)
        tried = sum(each.invocation >= write.invocation for each in evidence.history.operations)
        return tried >= len(self.targets) * len(self.samples) and have_workers_settled(evidence)

    def _is_over_or_suspect(self, evidence: Evidence) -> bool:
        return self._is_startup_over(evidence) or bool(_find_suspect(evidence))

    @property
    def _longest_wait_ns(self) -> int:
        return max(STARTUP_WAITS_NS[-1], STARTUP_MARGIN * self.scale_ns)

    def _stays_down(self, evidence: Evidence, waited_ns: int) -> bool:
        patience_ns = self._longest_wait_ns if self.scale_ns else ALL_DOWN_WAIT_NS
        are_all_down = len(find_down(evidence)) == self.plan.nodes
        return (waited_ns >= patience_ns and are_all_down) or self._is_stuck(evidence)

    def _is_stuck(self, evidence: Evidence) -> bool:
        return bool(find_stuck(evidence, STARTUP_MARGIN * self.scale_ns))

    def _may_have_asked_too_early(self, evidence: Evidence) -> bool:
        """Return whether the requests of a start that failed may be its cause. If not, a new start would repeat it."""
        operations = evidence.history.operations
        if not operations or find_isolated_down(evidence) or self.host.project:  # a project waits until it is ready
            return False
        if self._failing_actions(evidence):
            return True
        asked_ns = operations[0].invoked_ns or 0
        crashed_before = {note.node for note in evidence.trace.of_kind("crash") if note.time < asked_ns}
        return crashed_before.isdisjoint(find_down(evidence))

    def _run_alone(self, node: str) -> Run:
        """Give a node that exits without using the network the longest wait, and spare the cost of the others."""

        def end_others(evidence: Evidence) -> bool:
            if node not in find_down(evidence):
                return False
            self.host.end_other_processes(node)
            return self._is_stuck(evidence)

        end_ns = self._longest_wait_ns
        plan = replace(self.plan, phases=Phases(end_ns, end_ns, end_ns, end_ns))
        return run_until(plan, self.system, end_others)

    def _poll(
        self, polls: Sequence[PlannedOperation], timeout_ns: int, is_done: Callable[[Evidence], bool], *faults: Fault
    ) -> PolledRun:
        """Run until `is_done`, and return the run with a plan that repeats it."""
        polls = self.with_new_values(polls)
        plan = replace(self.plan, operations=tuple(polls), faults=faults, client_timeout_ns=timeout_ns)
        run = run_until(ending_at(plan, polls[-1].at_ns), self.system, is_done)
        return dataclasses.replace(run, plan=ending_at(plan, run.ended_ns))

    def _run(self, operations: Sequence[PlannedOperation], timeout_ns: int, **options: Any) -> Run:
        if self.numbers_calls:
            operations = with_numbered_arguments(operations)
        last_ns = max(each.at_ns for each in operations)
        phases = Phases(last_ns, last_ns, last_ns, last_ns + (len(operations) + 1) * timeout_ns)
        plan = replace(self.plan, operations=tuple(operations), phases=phases, client_timeout_ns=timeout_ns)
        return run_plan(plan, self.system, **options)

    def _works(self, evidence: Evidence) -> bool:
        _, why_unready = find_unready(evidence)
        return not (self._failing_actions(evidence) or find_down(evidence) or why_unready)

    def _failing_actions(self, evidence: Evidence) -> list[str]:
        return sorted({each.action for each in self.samples} - {each.action for each in _succeeded(evidence)})

    def _repeat_without_splits(self, plan: Plan) -> Run | None:
        """Return a run of the plan in which no TCP write is split, or None if the plan splits none."""
        if plan.whole_writes or not splits_writes(plan.seed):
            return None
        return run_plan(replace(plan, whole_writes=True), self.system, trace="full")

    def _quote_output(self, run: Run, node: str, traced: Run | None) -> list[str]:
        """Quote the first process of a node, from a run with a full trace that failed too, or else from a new one."""

        def is_restart(note: Note) -> bool:
            return note.kind == "restart" and note.node == node

        traced = traced or run_plan(run.plan, self.system, trace="full", watch=is_restart)
        return quote_first_process(traced.evidence.trace, node)

    def _describe_failed(self, evidence: Evidence) -> list[str]:
        """Return sentences about the operations of the actions that have never succeeded."""
        actions = self._failing_actions(evidence)
        failed = [each for each in evidence.history.operations if each.action in actions]
        if not failed:
            return []
        ((error, _),) = Counter(str(each.error) for each in failed).most_common(1)
        return [f"The most common error: {error}", *describe_waiting(failed[-1], evidence)]

    def _may_need_longer(self, run: Run) -> bool:
        """Return whether a service has only been silent, and has shown no other reason why it does not work."""
        evidence = run.evidence
        unready, reason = find_unready(evidence)
        if run.errors or "`setup` raised" in reason:
            return False
        failed = [each for each in evidence.history.operations if each.action in self._failing_actions(evidence)]
        return bool(unready or reason) or all(is_unanswered(each, evidence.diagnostics) for each in failed[-1:])

    def _explain(self, run: Run) -> str:
        evidence = run.evidence
        actions = self._failing_actions(evidence)
        isolated = find_isolated_down(evidence)
        stuck = find_stuck(evidence, STARTUP_MARGIN * self.scale_ns)
        down = [stuck] if stuck else isolated or find_down(evidence)
        unready, why_unready = find_unready(evidence)
        advice = self.advice
        if actions and len(find_down(evidence)) == self.plan.nodes:
            problem = f"{join_all(actions)} never succeeded"
        elif down:
            problem = f"{join_all(down)} {'keeps' if len(down) == 1 else 'keep'} crashing"
            advice = advise_on_exit(down[0], run)
        elif why_unready:
            problem = f"{unready or 'the cluster'} never became ready"
        else:
            problem = f"{join_all(actions)} never succeeded"
        if not down and self._may_need_longer(run):
            advice += f". {LONGER_ADVICE}"
        waited_s = round(min(run.plan.phases.final_ns, run.ended_ns) / SECOND, 1)
        lines = [f"{problem} without faults" + (f", even {waited_s:g} s after the start" if waited_s >= 1 else "")]
        if why_unready and not down:
            lines.append(f"The reason: {why_unready}")
        elif not why_unready:
            lines += self._describe_failed(evidence)
        lines += [*describe_errors(run.errors), *describe_missing_call(evidence, down)]

        unsplit = None if isolated else self._repeat_without_splits(run.plan)
        if unsplit and self._works(unsplit.evidence):
            advice = SPLIT_ADVICE
            unsplit = None
        else:
            advice = describe_unreachable(evidence) or advice
        crashed = [note.node for note in evidence.trace.of_kind("crash") if note.node in run.plan.node_ids]
        blamed = [*down, *([unready] if unready else []), *crashed]
        output = []
        if blamed or self.quotes_output:
            output = self._quote_output(run, blamed[0] if blamed else self.targets[0], unsplit)
        return format_failure(lines, output, advice)


def advise_on_exit(node: str, run: Run) -> str:
    """Return the advice for a node that keeps exiting in a run without faults."""
    diagnostics = run.evidence.diagnostics
    exits: list[Any] = [note.facts for note in diagnostics if (note.node, note.kind) == (node, EXITED)]
    if any(note.kind == PENDING for note in diagnostics) and exits and Exit(*exits[-1]).status == 0:
        return "It exits with status 0. If it only has to run once, name it in `jobs`"
    return "Check its command, settings and files"


def _choose_quoted(evidence: Evidence) -> str:
    """Return the node whose output is most likely to say why the service does not work yet, or ""."""
    if down := find_down(evidence):
        return down[0]
    listening = {note.node for note in evidence.diagnostics if note.kind == LISTENED}
    asked = {each.node for each in evidence.history.operations}
    return next((node for node in evidence.trace.nodes if node in asked - listening), "")


def _find_suspect(evidence: Evidence) -> str:
    """Return a node that has exited several times without using the network while another has kept running, or ""."""
    crashes = Counter(note.node for note in evidence.trace.of_kind("crash"))
    if all(node in crashes for node in evidence.trace.nodes):
        return ""
    return next((node for node in find_isolated_down(evidence) if crashes[node] >= SUSPECT_EXITS), "")


def _plan_error(message: str, run: Run) -> PlanError:
    """Return the error for a service that does not work. Its plan is saved if the run shows a mistake in the code."""
    error = PlanError(message)
    if any(each.is_failure for each in run.errors):
        error.plan = write_plan(run.plan)
    return error


def _succeeded(evidence: Evidence) -> list[Operation]:
    return [each for each in evidence.history.operations if each.outcome is Kind.OK]


def _answered(evidence: Evidence) -> list[Operation]:
    return [each for each in evidence.history.operations if not is_unanswered(each, evidence.diagnostics)]
