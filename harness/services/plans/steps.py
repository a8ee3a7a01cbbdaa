"""The probe run that lists the steps of each action of an application.

The application is first left idle. Each action then gets two calls with new keys, and two more that use these keys again.
Each call has a window of time to itself. The steps of an action are those in both windows of a pair, whichever node made
them. That includes the work after the response, and leaves out what only a first call does. What also happens when idle
belongs to no call. The second pair counts only if it has other steps, or if other ones find data.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from itertools import batched, pairwise
from typing import Final, NamedTuple

from msgspec.structs import replace

from ....histories.text import join_all
from ....histories.trace import Trace
from ....impl.node import MS
from ...faults.steps import RESPONSE
from ...plan import Phases, PlannedOperation
from ...simulator.routes import CLIENT_ADDRESS
from ...simulator.run import Run, run_plan
from ..diagnostics import MADE_SHARED
from ..exchanges.naming import WITH_DATA, StepName, name_exchanges
from ..exchanges.pairing import Exchange, read_exchanges
from ..exchanges.transfers import find_transfers
from ..sites import read_sites
from .probing import Probe, ServiceTiming

STEPS_MAX: Final = 200
"""An application with more steps gets only the random search. Their trials would fill about 45 runs."""

WINDOW_SCALES: Final = 3
"""The time after a call in which its steps are looked for, in time scales."""

SLACK_PER_STEP_NS: Final = 20 * MS
"""The time by which a step may be slower in another run, which splits and joins TCP writes in its own way."""

LINES_MAX: Final = 6


class Step(NamedTuple):
    """The `k`-th step with this name after the start of a call.

    Attributes:
        node, receiver: Who sent it in the probe, and to whom. Without a receiver, it has no reply on the network.
        details: What it uses and changes.
        lines: The places in the user's code, the innermost first.
        is_shared: Whether the service's `shared` makes it, before the action begins.
        needs_used_key: Whether it is a step of the second call with a key.
        skipped: The number of steps with this name in the first call, if it is.
        held_step: For a step that only contention causes, the step whose reply is held while a rival calls.
    """

    action: str
    name: str
    k: int
    node: str
    receiver: str
    details: StepName
    lines: tuple[str, ...] = ()
    is_shared: bool = False
    needs_used_key: bool = False
    skipped: int = 0
    held_step: Step | None = None

    @property
    def occurrence(self) -> int:
        """Its count from the start of its trial."""
        return self.skipped + self.k

    @property
    def label(self) -> str:
        """Its name in reports, such as `pay: UPDATE accounts #2`."""
        owner = "shared" if self.is_shared else self.action
        if self.needs_used_key:
            owner += " again"
        if self.held_step:
            owner += " contended"
        return f"{owner}: {self.name}" + f" #{self.k}" * (self.k > 1 and self.name != RESPONSE)


class Action(NamedTuple):
    """An action as the probe saw it.

    Attributes:
        sample: A call of it.
        length_ns: The time until it and its last step have ended, with some slack.
        has_late_steps: Whether some steps come after the response.
        usual: The names of all requests that occur when idle, or when its calls do not overlap.
    """

    sample: PlannedOperation
    length_ns: int
    has_late_steps: bool
    usual: frozenset[str] = frozenset()


class StepList(NamedTuple):
    """The steps of an application.

    Attributes:
        gap: Why it has none or why they are not all, or "".
        unlisted: The requests that get no trial: changes when idle, and those that differ between calls.
        expiry: For an action and its rival, what goes wrong if the time of long stalls passes between their calls.
        is_whole: False until the probes of `rivals` have added to it.
    """

    actions: Mapping[str, Action] = {}
    steps: Sequence[Step] = ()
    gap: str = ""
    unlisted: Sequence[str] = ()
    expiry: Mapping[tuple[str, str], str] = {}
    is_whole: bool = True


def with_own_key(sample: PlannedOperation, number: int) -> PlannedOperation:
    """Return a call with the key of this number, unless its action has no key."""
    return replace(sample, key=f"k{number}") if sample.key else sample


def probe_steps(probe: Probe, timing: ServiceTiming, tested: Collection[str]) -> tuple[Run, StepList]:
    """Run the service without faults, and return the run and the steps of the `tested` nodes."""
    window_ns = WINDOW_SCALES * timing.scale_ns + timing.latency_ns
    idle_ns = timing.startup_ns + timing.scale_ns
    calls = _draw_calls(probe, idle_ns + window_ns, window_ns)
    end_ns = calls[-1].at_ns + window_ns
    plan = replace(
        probe.plan,
        operations=tuple(probe.with_new_values(calls)),
        phases=Phases(end_ns, end_ns, end_ns, end_ns),
        client_timeout_ns=window_ns,
    )
    run = run_plan(plan, probe.system, trace="full")
    if run.is_cut_off:
        return run, StepList(gap="the application is too busy for a run that lists its steps")

    traffic = _Traffic(run.evidence.trace, tested, range(idle_ns, calls[0].at_ns), window_ns)
    pairs = [traffic.compare_calls(first, second) for first, second in batched(calls, 2, strict=True)]
    actions, steps = _list_actions(run, pairs, has_shared=probe.host.has_shared)
    actions = {name: each._replace(usual=traffic.list_usual(name, calls)) for name, each in actions.items()}
    unlisted = traffic.list_unlisted(steps, pairs[::2] + pairs[1::2])
    gaps = []
    if len(steps) > STEPS_MAX:
        gaps.append(_describe_excess(steps))
        steps = [step for step in steps if not step.needs_used_key]
    if len(steps) > STEPS_MAX:
        return run, StepList(gap=_describe_excess(steps))
    if unknown := traffic.list_undecoded(calls[0].at_ns):
        gaps.append(f"the traffic to {join_all(unknown)} is not plain HTTP/1, Redis or PostgreSQL")
        if all(step.name == RESPONSE for step in steps):
            steps = []
    return run, StepList(actions, steps, "; ".join(gaps), unlisted)


def list_contended_steps(run: Run, found: StepList, held: Sequence[Step], tested: Collection[str]) -> list[Step]:
    """Return the new steps in a run whose faults hold the replies to these steps, while a rival calls."""
    traffic = _Traffic(run.evidence.trace, tested, range(0), 0)
    bounds_ns = [*(each.armed_ns for each in run.plan.faults), run.plan.phases.heal_ns]
    steps: dict[tuple[str, str], Step] = {}
    for held_step, window in zip(held, pairwise(bounds_ns), strict=True):
        for step in traffic.list_unusual(held_step.action, found.actions[held_step.action].usual, range(*window)):
            steps.setdefault((step.action, step.name), step._replace(held_step=held_step))
    return list(steps.values())


def _describe_excess(steps: Sequence[Step]) -> str:
    return f"the calls have {len(steps):,} steps, and the limit is {STEPS_MAX}"


def _draw_calls(probe: Probe, from_ns: int, window_ns: int) -> list[PlannedOperation]:
    """Return for each action a pair of calls with new keys, and a pair with the same keys again."""
    calls: list[PlannedOperation] = []
    for name in dict.fromkeys(each.action for each in probe.samples):
        sample = next(each for each in probe.samples if each.action == name)
        keys = (len(calls) + 1, len(calls) + 2)
        for number in keys * 2:
            at_ns = from_ns + len(calls) * window_ns
            calls.append(replace(with_own_key(sample, number), client=len(calls), at_ns=at_ns, node=probe.targets[0]))
    return calls


class _Pair(NamedTuple):
    """The second of two equal calls.

    Attributes:
        common: Its steps that the first call has too, each with the time at which a fault would strike.
        seen: All its steps.
    """

    call: PlannedOperation
    common: list[tuple[int, Step]]
    seen: list[Step]


def _list_actions(run: Run, pairs: Sequence[_Pair], *, has_shared: bool) -> tuple[dict[str, Action], list[Step]]:
    """Return the actions and their steps, from the two pairs of calls of each."""
    completed_ns = {each.invoked_ns: each.completed_ns for each in run.evidence.history.operations}
    made_ns = [note.time for note in run.evidence.diagnostics if note.kind == MADE_SHARED]
    end_ns = run.plan.phases.heal_ns
    actions: dict[str, Action] = {}
    steps: list[Step] = []
    for new, used in batched(pairs, 2, strict=True):
        began_ns = next((each for each in made_ns if each > new.call.at_ns), end_ns) if has_shared else 0
        if not actions:  # the steps of `shared` are the same for all actions
            steps += [step._replace(is_shared=True) for at_ns, step in new.common if at_ns < began_ns]
        own = [step for at_ns, step in new.common if at_ns >= began_ns]
        steps += own
        repeated = [step for _, step in used.common]
        tried = [new]
        if _count_shapes(repeated) != _count_shapes(own):  # the used key makes a difference
            last_k = {step.name: step.k for _, step in new.common}
            steps += [step._replace(needs_used_key=True, skipped=last_k.get(step.name, 0)) for step in repeated]
            tried.append(used)
        actions[new.call.action] = _measure_action(tried, completed_ns)
    return actions, steps


def _count_shapes(steps: Sequence[Step]) -> Counter[tuple[str, bool]]:
    return Counter((step.name, step.details.has_data) for step in steps)


def _measure_action(pairs: Sequence[_Pair], completed_ns: Mapping[int | None, int | None]) -> Action:
    """Return an action with room for each of these calls. `completed_ns` has the end of each call, by its start."""
    length_ns = 0
    has_late_steps = False
    for call, common, _ in pairs:
        responded_ns = completed_ns.get(call.at_ns) or call.at_ns
        last_ns = max([responded_ns, *(at_ns for at_ns, _ in common)])
        length_ns = max(length_ns, last_ns - call.at_ns + SLACK_PER_STEP_NS * (len(common) + 2))
        has_late_steps |= last_ns > responded_ns
    return Action(pairs[0].call, length_ns, has_late_steps)


class _Traffic:
    """What the tested nodes sent in a run that was idle during `idle_ns`, and then had a call in each `window_ns`."""

    def __init__(self, trace: Trace, tested: Collection[str], idle_ns: range, window_ns: int) -> None:
        self._trace = trace
        self._window_ns = window_ns
        transfers = find_transfers(trace)
        exchanges = read_exchanges(trace, transfers, read_sites(trace))
        self._exchanges = [each for each in exchanges if each.sender in tested]
        written = (each for each in transfers if each.sender in tested and each.segment.data)
        self._responses = [each for each in written if CLIENT_ADDRESS.fullmatch(each.receiver)]
        named = (
            (trace[each.received].time, each, name) for each, name in name_exchanges(self._exchanges) if each.received
        )
        self._named = sorted(named, key=lambda each: each[1].received or 0)
        self._idle: set[str] = set()
        self._idle_changes: list[str] = []
        for at_ns, exchange, name in self._named:
            if at_ns in idle_ns:
                self._idle.update(name.aliases)
                if name.is_change:
                    self._idle_changes.append(name.text)
            elif trace[exchange.sent].time < idle_ns.stop <= at_ns:  # a blocking read, which the first call ended
                self._idle.add(name.text)

    def compare_calls(self, first: PlannedOperation, second: PlannedOperation) -> _Pair:
        earlier = {(step.name, step.k) for _, step in self._list_steps(first)}
        timed = self._list_steps(second)
        common = [(at_ns, step) for at_ns, step in timed if (step.name, step.k) in earlier]
        return _Pair(second, common, [step for _, step in timed])

    def list_unlisted(self, steps: Sequence[Step], pairs: Sequence[_Pair]) -> list[str]:
        """Return the labels of these calls' requests, and the names of the changes when idle, that are no steps."""
        names = []
        for call, _, seen in pairs:
            listed = {(each.name, each.k) for each in steps if each.is_shared or each.action == call.action}
            names += [step.label for step in seen if step.name != RESPONSE and (step.name, step.k) not in listed]
        texts = {step.details.text for step in steps}
        names += [text for text in self._idle_changes if text not in texts]
        return list(dict.fromkeys(names))

    def list_usual(self, action: str, calls: Sequence[PlannedOperation]) -> frozenset[str]:
        """Return the names that occur when idle, and both names of each request of the calls of this action."""
        steps = [step for call in calls if call.action == action for _, step in self._list_steps(call)]
        return frozenset(self._idle | {step.details.text + ending for step in steps for ending in ("", WITH_DATA)})

    def list_unusual(self, action: str, usual: Collection[str], window: range) -> list[Step]:
        """Return the requests in a window that have a name which is not `usual`, each as the first step of that name."""
        steps = []
        for at_ns, exchange, details in self._named:
            name = next((each for each in details.aliases if each not in usual), "")
            if name and at_ns in window:
                steps.append(Step(action, name, 1, exchange.sender, exchange.receiver, details, _list_places(exchange)))
        return steps

    def _list_steps(self, call: PlannedOperation) -> list[tuple[int, Step]]:
        """Return the steps in the window of a call, each with the time at which a fault would strike."""
        window = range(call.at_ns, call.at_ns + self._window_ns)
        counts = Counter[str]()
        steps = []
        for at_ns, exchange, details in self._named:
            name = next((each for each in details.aliases if each not in self._idle), "")
            if name and at_ns in window:
                counts[name] += 1
                step = Step(call.action, name, counts[name], exchange.sender, exchange.receiver, details)
                steps.append((at_ns, step._replace(lines=_list_places(exchange))))
        if writes := [each for each in self._responses if self._trace[each.sent].time in window]:
            details = StepName(RESPONSE, frozenset(), is_change=False, is_visible=True)
            step = Step(call.action, RESPONSE, len(writes), writes[-1].sender, "", details)
            steps.append((self._trace[writes[-1].sent].time, step))
        return sorted(steps, key=lambda each: each[0])

    def list_undecoded(self, from_ns: int) -> list[str]:
        """Return the nodes that got requests in an unknown protocol from this time on."""
        undecoded = (each for each in self._exchanges if not each.protocol)
        return sorted({each.receiver for each in undecoded if self._trace[each.sent].time >= from_ns})


def _list_places(exchange: Exchange) -> tuple[str, ...]:
    """Return several of the user's lines, since the innermost ones may all lie in a helper, or else a library's."""
    lines = exchange.site.lines if exchange.site else ()
    own = [line for line in lines if not line.is_library and line.function != "<module>"]
    return tuple(line.place for line in own[:LINES_MAX] or lines[:1])
