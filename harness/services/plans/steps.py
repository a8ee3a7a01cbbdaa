"""The probe run that lists the steps of each action of an application.

The application is first left idle, and then gets two calls of each action, each with a new key and a window of time to
itself. The steps of an action are those in both of its windows, whichever node made them. That includes the work after
the response, and leaves out what only a first call does. What also happens when idle belongs to no call.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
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
from ..exchanges.naming import StepName, name_exchanges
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
    """

    action: str
    name: str
    k: int
    node: str
    receiver: str
    details: StepName
    lines: tuple[str, ...] = ()
    is_shared: bool = False

    @property
    def label(self) -> str:
        """Its name in reports, such as `pay: UPDATE accounts #2`."""
        owner = "shared" if self.is_shared else self.action
        return f"{owner}: {self.name}" + f" #{self.k}" * (self.k > 1 and self.name != RESPONSE)


class Action(NamedTuple):
    """An action as the probe saw it.

    Attributes:
        sample: A call of it.
        length_ns: The time until it and its last step have ended, with some slack.
        has_late_steps: Whether some steps come after the response.
    """

    sample: PlannedOperation
    length_ns: int
    has_late_steps: bool


class StepList(NamedTuple):
    """The steps of an application. `gap` says why it has none or why they are not all, or else it is empty."""

    actions: Mapping[str, Action] = {}
    steps: Sequence[Step] = ()
    gap: str = ""


def with_own_key(sample: PlannedOperation, number: int) -> PlannedOperation:
    """Return a call with the key of this number, unless its action has no key."""
    return replace(sample, key=f"k{number}") if sample.key else sample


def probe_steps(probe: Probe, timing: ServiceTiming, tested: Collection[str]) -> tuple[Run, StepList]:
    """Run the service without faults, and return the run and the steps of the `tested` nodes."""
    window_ns = WINDOW_SCALES * timing.scale_ns + timing.latency_ns
    idle_ns = timing.startup_ns + timing.scale_ns
    calls: list[PlannedOperation] = []
    for action in dict.fromkeys(each.action for each in probe.samples):
        sample = next(each for each in probe.samples if each.action == action)
        for number in (len(calls) + 1, len(calls) + 2):
            at_ns = idle_ns + number * window_ns
            calls.append(replace(with_own_key(sample, number), client=number - 1, at_ns=at_ns, node=probe.targets[0]))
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

    traffic = _Traffic(run.evidence.trace, tested, range(idle_ns, calls[0].at_ns))
    completed_ns = {each.invoked_ns: each.completed_ns for each in run.evidence.history.operations}
    made_ns = [note.time for note in run.evidence.diagnostics if note.kind == MADE_SHARED]
    actions: dict[str, Action] = {}
    steps: list[Step] = []
    for first, second in zip(calls[::2], calls[1::2], strict=True):
        earlier = {(step.name, step.k) for _, step in traffic.list_steps(first, window_ns)}
        timed = [
            (at_ns, step) for at_ns, step in traffic.list_steps(second, window_ns) if (step.name, step.k) in earlier
        ]
        began_ns = next((each for each in made_ns if each > second.at_ns), end_ns) if probe.host.has_shared else 0
        if not actions:  # the steps of `shared` are the same for all actions
            steps += [step._replace(is_shared=True) for at_ns, step in timed if at_ns < began_ns]
        steps += [step for at_ns, step in timed if at_ns >= began_ns]
        responded_ns = completed_ns.get(second.at_ns) or second.at_ns
        last_ns = max([responded_ns, *(at_ns for at_ns, _ in timed)])
        length_ns = last_ns - second.at_ns + SLACK_PER_STEP_NS * (len(timed) + 2)
        actions[second.action] = Action(second, length_ns, last_ns > responded_ns)

    if len(steps) > STEPS_MAX:
        return run, StepList(gap=f"the calls have {len(steps):,} steps, and the limit is {STEPS_MAX}")
    if unknown := traffic.list_undecoded(calls[0].at_ns):
        gap = f"the traffic to {join_all(unknown)} is not plain HTTP/1, Redis or PostgreSQL"
        has_requests = any(step.name != RESPONSE for step in steps)
        return run, StepList(actions, steps if has_requests else (), gap)
    return run, StepList(actions, steps)


class _Traffic:
    """What the tested nodes sent in a run that was idle during `idle_ns`."""

    def __init__(self, trace: Trace, tested: Collection[str], idle_ns: range) -> None:
        self._trace = trace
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
        for at_ns, exchange, name in self._named:
            if at_ns in idle_ns:
                self._idle.update(name.aliases)
            elif trace[exchange.sent].time < idle_ns.stop <= at_ns:  # a blocking read, which the first call ended
                self._idle.add(name.text)

    def list_steps(self, call: PlannedOperation, window_ns: int) -> list[tuple[int, Step]]:
        """Return the steps in the window of a call, each with the time at which a fault would strike."""
        window = range(call.at_ns, call.at_ns + window_ns)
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
