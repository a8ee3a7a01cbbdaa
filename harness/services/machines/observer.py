"""The machine that calls a service's `always` and `eventually`, once the clients have finished.

It is new, so no fault has broken its connections, and its queries are not part of the history. Each function is called
again until it holds or the deadline has passed, except that a failed `always` is final. With the long wait of
`late_work`, the calls go on after the deadline. A script may go on afterwards, and use it again.
"""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, Final, Literal, NamedTuple

from msgspec.structs import replace

from ....histories.event import Kind, Operation
from ....histories.evidence import Evidence
from ....histories.node_error import NodeError
from ....histories.trace import CITED, PROPERTY, Note
from ....histories.values import thaw
from ....impl.node import MS, SECOND, Context
from ....specs.objects.cell import present
from ...simulator.node_errors import ReportedError
from ..channel import Entry
from ..deadline import QUIET_SCALES, compute_recovery
from ..description.properties import UserProperty
from ..diagnostics import machine_of
from ..late_work import LATE, LONG_WAIT, LONG_WAIT_NS
from ..observed import RecordedCall
from ..processes.output import format_for_trace
from .nodes import CurrentRun, ServiceNode

CALL: Final = "property-call"
TIMEOUT: Final = "property-timeout"

WAIT_FACTOR_MAX: Final = 5
"""The wait for `eventually` begins again whenever its message changes, up to so many times its length."""

LONG_WAIT_EVENTS_MAX: Final = 150_000
"""The long wait of a busy service ends early, after about so many events. Otherwise its run would be cut off or killed."""

LONG_PAUSE_DIVISOR: Final = 8
"""In the long wait, a pause between calls lasts this fraction of the time since the deadline, so there are few calls."""

MATCHED: Final = "matched"
"""A diagnostic. The facts are a pattern that a function searched for, without its numbers, and whether it was found."""

CHECKED: Final = "checked"
"""A diagnostic. The facts are a check of a function, such as an assertion, and whether it was evaluated."""

REQUESTED: Final = "requested"
"""A diagnostic. The facts are a stand-in whose requests a function read, and whether it had any."""


class PropertyResult(NamedTuple):
    """The result of the last call of a function. It is the facts of a `PROPERTY` note.

    Attributes:
        location: The line at which it failed or raised, or "".
        option: "always" or "eventually".
        outcome: "error" if it raised something other than an assertion, or did not return.
        cited: The invocation index of the call that a failed assertion is about, or None if that is unknown.
    """

    location: str
    option: str
    name: str
    outcome: Literal["holds", "fails", "error"]
    message: str = ""
    cited: int | None = None

    def describe(self) -> str:
        """Return its location and message."""
        return ": ".join(filter(None, (self.location, self.message)))


def read_results(evidence: Evidence) -> list[tuple[Note, PropertyResult]]:
    """Return the note and the result for each function that was called in a run."""
    notes: Sequence[Any] = list(evidence.trace.of_kind(PROPERTY))
    return [(note, PropertyResult(*note.facts)) for note in notes]


class Observer(ServiceNode):
    """Calls the functions one after another, and then reports that it is done. Its process starts with the first call."""

    def __init__(
        self,
        context: Context,
        current_run: CurrentRun,
        properties: Sequence[UserProperty],
        *,
        has_shared: bool,
    ) -> None:
        super().__init__(context, current_run)
        self._properties = properties
        self._has_shared = has_shared
        self._remaining = deque[tuple[int, UserProperty]]()
        self._on_done: Callable[[], None]
        self._history_length = 0
        self._names = [each.name for each in properties]
        self._operations: Sequence[Operation] = ()
        self._encoded_calls = ""
        self._sent_lines = self._sent_requests = 0
        self._stray_error: tuple[str, str, str] | None = None
        self._cited_lines: Sequence[tuple[float, str, str]] = ()
        self._last_message: str | None = None
        self._is_late = False
        self._scale_ns = self._bound_ns = self._deadline_ns = self._latest_deadline_ns = 0
        self._long_deadline_ns = 0
        self._events_at_deadline = 0
        self.effects.update(
            raised=self._on_stray_error,
            property_held=self._on_held,
            property_failed=self._on_failed,
            cited_lines=self._on_cited_lines,
            property_raised=self._on_raised,
            matched=lambda pattern, is_matched: self.diagnose(MATCHED, f"`{pattern}`", is_matched),
            checked=self._on_checked,
            requested=lambda node, has_any: self.diagnose(REQUESTED, node, has_any),
        )

    @property
    def _function(self) -> UserProperty:
        return self._remaining[0][1]

    def on_start(self, out: Any, /) -> None:
        self.out = out
        if self._current_run().output is not None:
            out.kernel.observe = self._begin

    def _begin(self, on_done: Callable[[], None]) -> None:
        kernel = self.out.kernel
        if self._remaining:  # in the replay of a script, changed code has delayed the previous results
            self._reset()
        self._remaining.extend(enumerate(self._properties))
        self._on_done = on_done
        self._history_length = len(kernel.history)
        heal_ns = kernel.phase_ns["heal"]
        period_ns, self._bound_ns = compute_recovery(kernel.phase_ns["quiet"] - heal_ns, kernel.settings)
        self._scale_ns = max(MS, period_ns // QUIET_SCALES)
        operations = kernel.history.build().operations
        shared = self._current_run().shared_by_call
        # A call that got no value from `shared` never began its action.
        self._operations = [each for each in operations if not self._has_shared or each.invocation in shared]
        calls = [_record(each, shared.get(each.invocation)) for each in self._operations]
        calls = [each._replace(start=self._add_stalls(each.start), end=self._add_stalls(each.end)) for each in calls]
        self._encoded_calls = json.dumps(calls)
        # The work that the last call has caused needs as much time as any other.
        idle_ns = max([heal_ns, *(each.completed_ns or 0 for each in operations)])
        self._deadline_ns = idle_ns + self._bound_ns
        self._latest_deadline_ns = idle_ns + WAIT_FACTOR_MAX * self._bound_ns
        if kernel.settings.get(LONG_WAIT):
            self._long_deadline_ns = idle_ns + LONG_WAIT_NS
        self.out.set_timer(CALL, max(0, idle_ns + self._scale_ns - kernel.now))

    def on_timer(self, name: str, out: Any, /) -> None:
        if name == CALL:
            self._call()
        elif name == TIMEOUT:
            self.kill()
            self._conclude("error", "", f"it did not return within {self._bound_ns / SECOND:.3g} s")
        else:
            super().on_timer(name, out)

    def _call(self) -> None:
        self.out.set_timer(TIMEOUT, self._bound_ns)
        self._stray_error = None
        self._cited_lines = ()
        if self.process is None:
            self._sent_lines = self._sent_requests = 0
            super().on_start(self.out)
        faults_ended = self._add_stalls(self.out.kernel.phase_ns["heal"] / SECOND)
        self.deliver(("observe", self._remaining[0][0], self._encoded_calls, faults_ended))

    def deliver(self, *events: Entry) -> None:
        """Send the new output and requests too, so that a function can wait for one."""
        run = self._current_run()
        output = run.output or []
        lines = [tuple(each) for each in output[self._sent_lines :]]
        self._sent_lines = len(output)
        # A younger line without a newline may be only half written.
        begun_ns = self.out.kernel.now - self._scale_ns
        unfinished = [tuple(line) for each in run.machines.values() if (line := each.read_unfinished_line(begun_ns))]
        requests = run.requests[self._sent_requests :]
        self._sent_requests = len(run.requests)
        lines, unfinished, requests = map(self._restamp, (lines, unfinished, requests))
        super().deliver(("printed", lines, unfinished), ("served", requests), *events)

    def _add_stalls(self, time_s: float) -> float:
        """Return a time as the functions see it. A lease that expired in a long stall must not look fresh to them."""
        return time_s + self.out.kernel.skipped_ns(round(time_s * SECOND)) / SECOND

    def _restamp(self, records: Sequence[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
        return [(self._add_stalls(time_s), *rest) for time_s, *rest in records]

    def _remove_stalls(self, time_s: float) -> int:
        """Return the virtual time for a result of `_add_stalls`."""
        time_ns = round(time_s * SECOND)
        for start_ns, length_ns in self.out.kernel.stalls:
            if time_ns >= start_ns + length_ns:
                time_ns -= length_ns
        return time_ns

    def _on_checked(self, check: str, is_evaluated: bool) -> None:  # noqa: FBT001  # an effect has no keywords
        position, function = self._remaining[0]
        name = function.name
        if self._names.count(name) > 1:  # each `partial` of one function needs evidence of its own
            name += f" #{self._names[: position + 1].count(name)}"
        self.diagnose(CHECKED, f"{check} in {name}", is_evaluated)

    def _on_cited_lines(self, lines: Sequence[tuple[float, str, str]]) -> None:
        self._cited_lines = lines

    def _on_stray_error(self, kind: str, message: str, location: str, _: str, flags: dict[str, Any]) -> None:
        """Keep the first exception that ends a thread or task, since the function may return in spite of it."""
        if self._stray_error is None and not flags.get("is_handled"):
            self._stray_error = kind, message, location

    def _on_held(self) -> None:
        if self._stray_error is None:
            if self._is_late:
                self.diagnose(LATE, self._function.name)
            self._conclude("holds")
            return
        kind, message, location = self._stray_error
        if kind == AssertionError.__name__:
            self._on_failed(location, message or "an assertion failed in a thread or task", None)
        else:
            self._on_raised(kind, message, location)

    def _on_failed(self, location: str, message: str, position: int | None) -> None:
        """Handle a false result or a failed assertion. `position` is that of the client's call that it cites."""
        if self._last_message not in {None, message}:  # a backlog may be draining
            self._deadline_ns = min(self._latest_deadline_ns, self.out.kernel.now + self._bound_ns)
        self._last_message = message
        if self._function.option == "always" or not self._call_again():
            cited = None if position is None else self._operations[position].invocation
            self._conclude("fails", location, message, cited)

    def _on_raised(self, kind: str, message: str, location: str) -> None:
        if self._call_again():
            return
        function = self._function
        error = NodeError(self.name, kind, message, location, f"in the `{function.option}` function {function.name}")
        if error.is_mistake or self._is_isolated:  # without a query, no server can be to blame
            record = replace(error, is_programming_error=True, advice="Fix it, or use `assert` if this is a violation")
            self.out.kernel.record_exception(self.name, ReportedError(record), None)
        self._conclude("error", location, f"{kind}: {message}".removesuffix(": "))

    def _call_again(self) -> bool:
        """Schedule another call of the function, or return False if the deadline has passed."""
        kernel = self.out.kernel
        left_ns = self._deadline_ns - kernel.now
        usual_pause_ns = self._scale_ns
        if left_ns <= 0:
            self._is_late = True
            event_count = len(kernel.order) // 2
            self._events_at_deadline = self._events_at_deadline or event_count
            if event_count - self._events_at_deadline > LONG_WAIT_EVENTS_MAX:
                return False
            usual_pause_ns = max(usual_pause_ns, -left_ns // LONG_PAUSE_DIVISOR)
            left_ns = self._long_deadline_ns - kernel.now
        if left_ns <= 0:
            return False
        # With equal pauses, every call could meet the same phase of some periodic work.
        pause_ns = usual_pause_ns // 2 + self.context.rng.below(usual_pause_ns)
        self.out.cancel_timer(TIMEOUT)
        self.out.set_timer(CALL, min(pause_ns, left_ns))
        return True

    def _conclude(
        self,
        outcome: Literal["holds", "fails", "error"],
        location: str = "",
        message: str = "",
        cited: int | None = None,
    ) -> None:
        _, function = self._remaining.popleft()
        self._last_message = None
        self._is_late = False
        result = PropertyResult(location, function.option, function.name, outcome, message, cited)
        kernel = self.out.kernel
        # The function may have seen the effects of a later step of the script, of which it was not told.
        is_outdated = kernel.plan.script and len(kernel.history) > self._history_length
        if not is_outdated:
            # Only a full trace has these notes, so no digest depends on them.
            for time_s, node, text in self._cited_lines:
                kernel.transport(self.name, CITED, self._remove_stalls(time_s), node, format_for_trace(text))
            kernel.note(self.name, PROPERTY, tuple(result))
        self.out.cancel_timer(TIMEOUT)
        if self._remaining and outcome != "fails" and not is_outdated:
            self.out.set_timer(CALL, 0)
            return
        if kernel.plan.script:
            self._reset()
        self._on_done()

    def _reset(self) -> None:
        """End the process and forget the calls so far, so that the next ones are made on a new machine."""
        self.kill()
        self.out.cancel_timer(TIMEOUT)
        self._remaining.clear()
        self._last_message = None
        self._is_late = False
        self._events_at_deadline = 0

    def _end_connections(self) -> None:
        self.transport.close_all()


def _record(operation: Operation, shared: Any) -> RecordedCall:
    outcome: Any = (operation.outcome or Kind.INFO).value
    return RecordedCall(
        action=operation.action,
        key=thaw(operation.key),
        argument=thaw(operation.argument),
        outcome=outcome,
        result=thaw(present(operation.result)),
        start=(operation.invoked_ns or 0) / SECOND,
        end=(operation.completed_ns or 0) / SECOND,
        client=machine_of(operation),
        node=operation.node or "",
        shared=shared,
    )
