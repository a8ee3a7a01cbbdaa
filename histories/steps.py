"""The record of the steps of a simulated run, which a saved run has as `steps.json`.

A step is a handler call of a node or client, or something that the world did to a node. Steps are numbered from 1, and
every field that refers to a step holds its number. Each step lists only what it changed, so the record grows linearly.
`StepRecord.state_at` adds the changes up.

The user's values are stored as text, so reading a record imports none of the user's code. Source lines and changes of
memory are optional, because they are only known for some kinds of node.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Final, Literal, NamedTuple, TypeAlias, TypeVar

import msgspec

from .errors import UsageError

T = TypeVar("T")

VERSION: Final = 1

ERASED: Final = "<erased>"
"""The unsynced value of a key that was erased."""
DAMAGED: Final = "<damaged>"
"""The synced value of a key that a torn write or bit rot has made unreadable."""

HELPERS: Final = "upheld/impl/conformance/"
"""The folder of the suites' helpers, such as `RaftNotes`."""

CALLS: Final = frozenset({"start", "message", "timer", "invoke", "timeout"})
"""The kinds of step that are handler calls. A `start` includes the constructor."""

StepKind: TypeAlias = Literal[
    "start", "message", "timer", "invoke", "timeout", "crash", "restart", "synced", "resume", "fault", "hold"
]
EffectKind: TypeAlias = Literal["send", "set_timer", "cancel_timer", "store", "erase", "sync", "note", "complete"]
Fate: TypeAlias = Literal["delivered", "dropped", "discarded", "in-flight", "unsent"]
Reason: TypeAlias = Literal[
    "raised",
    "noted",
    "called",
    "replied",
    "completed",
    "wrote",
    "sent",
    "set-timer",
    "lost",
    "unsynced",
    "kept",
    "last",
    "final",
    "duplicated",
]


class Line(NamedTuple):
    """A source line: an index into `StepRecord.functions`, and the line's number in that function's file."""

    function: int
    number: int


class Function(msgspec.Struct, frozen=True):
    """A function that ran.

    Attributes:
        name: Its qualified name, such as `Replica.on_message`.
        file: The path of its file, with forward slashes, relative to the folder from which its module is imported.
        first_line: The number of the first line of `source`.
        source: Its text, or "" if that is not available.
    """

    name: str
    file: str
    first_line: int
    source: str = ""


class Branch(msgspec.Struct, frozen=True):
    """An object or collection in a node's memory.

    Attributes:
        type: The name of its class.
        items: Its parts by path segment: `.term` for an attribute, `[3]` or `['x']` for an item, `{'x'}` for a member
            of a set, and `...` for the parts beyond the size limit.
    """

    type: str
    items: dict[str, str | Branch] = {}


Tree: TypeAlias = str | Branch
"""A value in a node's memory. Scalars and small immutable values are text."""


class Change(msgspec.Struct, frozen=True, omit_defaults=True):
    """A change of a node's memory. The changes of one step are the difference between its start and its end.

    Attributes:
        path: The segments from the node object to the value. It is empty if the whole object is created or lost.
        old, new: The value before and after the step, or None if there was none.
        line: The line that made the change, or None if it is unknown.
        is_line_guessed: Whether several lines could have made it, of which `line` is the last that names the field.
    """

    path: tuple[str, ...]
    old: Tree | None = None
    new: Tree | None = None
    line: Line | None = None
    is_line_guessed: bool = False

    @property
    def name(self) -> str:
        """The path as text, such as `log[3].term`."""
        return "".join(self.path).removeprefix(".")


class Effect(msgspec.Struct, omit_defaults=True):
    """One call of a method of the outbox.

    Attributes:
        name: The receiver, timer name, disk key, kind of note or outcome.
        value: The stored value, the values of the note or the result, as text.
        line: The line that made the call, or None if it is unknown.
        applied: The step in which it took effect. That is a later one if it had to wait for a sync or a pause. None if
            it was discarded or was still waiting at the end.
        discarded: The crash that discarded it while it was waiting, or None.
        message: For `send`, the index into `StepRecord.messages`.
        delay_ns: For `set_timer`, the delay on the node's own clock.
        note: For an applied `note`, its index in the saved trace, counting only notes that are not `is_transport`.
        callers: For a Go node, the lines that led to `line`, the innermost first.
    """

    kind: EffectKind
    name: str = ""
    value: str = ""
    line: Line | None = None
    applied: int | None = None
    discarded: int | None = None
    message: int | None = None
    delay_ns: int | None = None
    note: int | None = None
    callers: tuple[Line, ...] = ()


class SentMessage(msgspec.Struct, omit_defaults=True):
    """A message and what became of it.

    Attributes:
        kind: Its type, such as `append_entries`.
        text: Its class and fields.
        step: The call that sent it.
        fate: `delivered` at least once; `dropped` by the network or at a dead receiver; `discarded` by a crash of the
            sender before it left; still `in-flight` at the end, which includes waiting at a busy receiver; or still
            `unsent` at the end, because the sender was waiting for a sync or was paused.
        reason: Why it was dropped or discarded, such as `partition`.
        deliveries: The calls that handled it. There are several if it was duplicated.
        left: The step in which it entered the network, or None if it never did.
        gone: The first step after which no copy is in flight, or None if there is no such step.
    """

    sender: str
    to: str
    kind: str
    text: str
    step: int
    fate: Fate = "unsent"
    reason: str = ""
    deliveries: tuple[int, ...] = ()
    left: int | None = None
    gone: int | None = None


class Raised(msgspec.Struct, frozen=True, omit_defaults=True):
    """An exception that ended a handler call, with the innermost of the user's lines that it passed through."""

    type: str
    message: str
    line: Line | None = None
    is_programming_error: bool = False


class Step(msgspec.Struct, omit_defaults=True):
    """A handler call, or an action of the world.

    Attributes:
        time: The virtual time in nanoseconds. In a record that is not timed, it is the position in the schedule.
        node: The address of the node or client, or "" for a fault that does not concern exactly one node.
        kind: One of `CALLS`, or else `crash`, `restart`, `synced` (a sync completed), `resume` (effects that waited for
            a pause or a slow machine were applied), `fault` or `hold` (a message arrived at a Go node, which handles it
            in a later call). A client that is abandoned has a `crash`.
        name: The kind of message, the timer name, the action, the reason for the crash, or the kind of fault. The end
            of a fault has the prefix `undo-`.
        detail: The invocation, the targets of the fault or the sender of the held message, as text.
        message: For a `message`, the index into `StepRecord.messages`.
        cause: The call that sent the message, set the timer, started the sync or raised the exception, or None.
        handler: The first line of the first of the user's functions that ran, or None.
        ran: The index into `StepRecord.line_lists`, or None. See `StepRecord.lines_of`.
        changes: The changes of the node's memory.
        effects: The calls of the outbox, in order.
        timers: The new expiry time of each timer that changed, or None if it is no longer pending.
        synced, unsynced: The new value of each disk key that changed, or None if the key is no longer there.
        events: The indices of the history events that were recorded in this step.
        action: What the node does in the user's terms, such as `calls add(1)`, or "". It is set only for display.
        other_messages: The indices of the held messages that a Go node handles together with `message`.
    """

    number: int
    time: int
    node: str
    kind: StepKind
    name: str = ""
    detail: str = ""
    message: int | None = None
    cause: int | None = None
    handler: Line | None = None
    ran: int | None = None
    changes: tuple[Change, ...] = ()
    effects: tuple[Effect, ...] = ()
    timers: dict[str, int | None] = {}
    synced: dict[str, str | None] = {}
    unsynced: dict[str, str | None] = {}
    raised: Raised | None = None
    events: tuple[int, ...] = ()
    action: str = ""
    other_messages: tuple[int, ...] = ()

    @property
    def is_call(self) -> bool:
        return self.kind in CALLS

    def initial_memory(self) -> Tree | None:
        """Return the node's memory after this step, which is a `start`."""
        state = NodeState()
        state.apply(self)
        return state.memory


class KeyStep(msgspec.Struct, frozen=True, omit_defaults=True):
    """A call that leads to a violation, and the reason why it was selected.

    Attributes:
        reason: One of the following.

            - `raised`: it raised the exception `subject`.
            - `noted`: it recorded a note of the kind `subject`, which the counterexample cites.
            - `called`: it made a cited call of a CRDT adapter. This replaces `noted` for display.
            - `replied`: it sent the reply to a cited operation, whose action is `subject`.
            - `completed`: it is the client's call that completed such an operation.
            - `wrote`: it last changed the field `subject`, which step `related` read.
            - `sent`: it sent the message of the kind `subject` that step `related` handled.
            - `duplicated`: it handled the message of the kind `subject` that step `related` handled again.
            - `set-timer`: it set the timer `subject` that step `related` handled.
            - `lost`: it sent a message of the kind `subject` that never arrived.
            - `unsynced`: it changed the field or key `subject`, which the crash in step `related` lost.
            - `kept`: it received the value of a cited operation, and put it in the field `subject`.
            - `last`: it handled `subject`, which followed from a cited operation or note, and sent nothing.
            - `final`: it is the last call of its node for the input `subject`.
    """

    step: int
    reason: Reason
    subject: str = ""
    related: int | None = None


class Suspect(msgspec.Struct, frozen=True, omit_defaults=True):
    """The suspected cause of a violation. `show` quotes its source, and the debugger stops there.

    Attributes:
        kind: One of the following.

            - `raised`: the call raised the exception `subject`.
            - `lost-write`: it wrote the field or key `subject`, which the crash in step `related` lost.
            - `repeated`: it changed `subject` for a message that step `related` had already handled.
            - `stopped`: it handled the last timer of its node, and set no other.
            - `last-write`: it was the last to write `subject`, which has the wrong value. Step `related`, if any, read it.
            - `sent`: it sent the message of the kind `subject` that made step `related` take one side of a conflict.
            - `showed`: no cause is suspected, and this call is the evidence.
            - `acted`: there is neither a cause nor evidence, and this is the most relevant call.
        line: The line of the write or action, or None if no lines were recorded.
    """

    step: int
    kind: Literal["raised", "lost-write", "repeated", "stopped", "last-write", "sent", "showed", "acted"]
    line: Line | None = None
    subject: str = ""
    related: int | None = None


class Selection(msgspec.Struct, frozen=True):
    """The steps that matter for one refuted claim.

    Attributes:
        violation: The last step that the counterexample cites. It is the last step of the run if it cites none, or if it
            is a liveness failure in which no cited operation failed or timed out.
        steps: At most ten calls, the most relevant first.
        suspect: The suspicion about the first of them. Older records have none; see `StepRecord.suspect_of`.
        evidence: The call that gave the wrong reply, recorded the violating note or raised the exception. It is None if
            the violation is that something did not happen, if the counterexample cites no call, and in older records.
    """

    violation: int
    steps: tuple[KeyStep, ...]
    suspect: Suspect | None = None
    evidence: KeyStep | None = None

    @property
    def opening(self) -> int:
        """The step at which `show` and the report open: the evidence, or else the most relevant call."""
        first = self.evidence or self.suspect or next(iter(self.steps), None)
        return first.step if first else self.violation


class NodeState(msgspec.Struct):
    """The state of one node or client between two steps.

    Attributes:
        memory: The node object, or None if the node is down or its memory was not recorded.
        synced, unsynced: The values on its disk, by key. They may be `DAMAGED` and `ERASED`, respectively.
        timers: The expiry time of each pending timer.
        is_up: Whether it has started and has not crashed since.
    """

    memory: Tree | None = None
    synced: dict[str, str] = {}
    unsynced: dict[str, str] = {}
    timers: dict[str, int] = {}
    is_up: bool = False

    def apply(self, step: Step) -> None:
        """Advance the state over one of this node's steps."""
        self.is_up = step.is_call or (self.is_up and step.kind != "crash")
        for change in step.changes:
            self._change(change.path, _copy(change.new))
        _update(self.synced, step.synced)
        _update(self.unsynced, step.unsynced)
        _update(self.timers, step.timers)

    def _change(self, path: tuple[str, ...], new: Tree | None) -> None:
        if not path:
            self.memory = new
            return
        parent = find_subtree(self.memory, path[:-1])
        if isinstance(parent, Branch):
            _update(parent.items, {path[-1]: new})


def find_subtree(tree: Tree | None, path: tuple[str, ...]) -> Tree | None:
    """Return the value at a path, or None if there is none."""
    for segment in path:
        tree = tree.items.get(segment) if isinstance(tree, Branch) else None
    return tree


def _copy(tree: Tree | None) -> Tree | None:
    if not isinstance(tree, Branch):
        return tree
    return Branch(tree.type, {segment: _copy(item) or "" for segment, item in tree.items.items()})


def _update(values: dict[str, T], changes: Mapping[str, T | None]) -> None:
    for key, value in changes.items():
        if value is None:
            values.pop(key, None)
        else:
            values[key] = value


class StepRecord(msgspec.Struct, frozen=True, kw_only=True):
    """The steps of one run.

    Attributes:
        is_timed: False for a schedule of `upheld exhaust`, in which times are positions and timers expire at 0.
        is_cut: Whether the run has more steps than were recorded. There are no selections then.
        limitation: Sentences that say why steps or source lines are missing, or "".
        line_lists: The distinct values of `lines_of`.
        selections: The steps that matter, by the ID of each refuted claim.
    """

    version: int = VERSION
    is_timed: bool = True
    is_cut: bool = False
    limitation: str = ""
    steps: tuple[Step, ...] = ()
    messages: tuple[SentMessage, ...] = ()
    functions: tuple[Function, ...] = ()
    line_lists: tuple[tuple[Line, ...], ...] = ()
    selections: dict[str, Selection] = {}

    def step(self, number: int) -> Step:
        return self.steps[number - 1]

    def lines_of(self, step: Step) -> tuple[Line, ...]:
        """Return the user's lines that ran in a step, each once, in the order in which they first ran."""
        return () if step.ran is None else self.line_lists[step.ran]

    def suspect_of(self, selection: Selection) -> Suspect | None:
        """Return the suspect of a selection, or its first call if it was saved without one. None if it has no calls."""
        if selection.suspect or not selection.steps:
            return selection.suspect
        step = self.step(selection.steps[0].step)
        return Suspect(step.number, "acted", step.raised.line if step.raised else step.handler)

    def select_exception(self) -> Selection | None:
        """Select the first call that raised a programming error, if any, as opposed to a deliberate crash."""
        for step in self.steps:
            if step.raised and step.raised.is_programming_error:
                suspect = Suspect(step.number, "raised", step.raised.line, step.raised.type)
                key = KeyStep(step.number, "raised", step.raised.type)
                return Selection(step.number, (key,), suspect, key)
        return None

    def first_delivery(self, step: Step) -> Step | None:
        """Return the call that first handled the message of a step, or None unless the step handles a duplicate."""
        deliveries = () if step.message is None else self.messages[step.message].deliveries
        is_duplicate = step.number in deliveries and step.number != deliveries[0]
        return self.step(deliveries[0]) if is_duplicate else None

    def location(self, line: Line) -> str:
        """Return a line's position as `file.py:17`."""
        return f"{self.functions[line.function].file}:{line.number}"

    def source(self, line: Line) -> str:
        """Return a line's text without its indentation, or "" if it is not available."""
        function = self.functions[line.function]
        lines, offset = function.source.split("\n"), line.number - function.first_line
        return lines[offset].strip() if 0 <= offset < len(lines) else ""

    def state_at(self, node: str, number: int) -> NodeState:
        """Return the state of a node after the step with this number. It takes time linear in `number`."""
        state = NodeState()
        for step in self.steps[:number]:
            if step.node == node:
                state.apply(step)
        return state

    def last_timer(self, node: str) -> Step | None:
        """Return the call in which a node's last timer fired, or None if it has set a timer or crashed since."""
        steps = (step for step in reversed(self.steps) if step.node == node and (step.timers or step.kind == "crash"))
        last = next(steps, None)
        return last if last and last.kind == "timer" and not self.state_at(node, last.number).timers else None

    def in_flight(self, number: int) -> list[SentMessage]:
        """Return the messages that are in flight after the step with this number."""
        sent = (each for each in self.messages if each.left is not None and each.left <= number)
        return [each for each in sent if each.gone is None or number < each.gone]


def format_tree(tree: Tree, width: int = 80) -> str:
    """Return a value on one line of at most `width` characters."""
    text = tree if isinstance(tree, str) else _format_branch(tree, width)
    return text if len(text) <= width else text[: width - 3] + "..."


def _format_branch(branch: Branch, width: int) -> str:
    """Return the text of a branch. It may be incomplete after `width` characters."""
    items = []
    for segment, item in branch.items.items():
        if width < 0:
            break
        text = item if isinstance(item, str) else _format_branch(item, width)
        if segment.startswith(".") and segment != "...":
            text = f"{segment[1:]}={text}"
        elif segment.startswith("[") and branch.type not in {"list", "tuple", "deque"}:
            text = f"{segment[1:-1]}: {text}"
        items.append(text)
        width -= len(text)
    brackets = {"dict": "{}", "list": "[]", "tuple": "()", "set": "{}" if items else ""}.get(branch.type)
    opening, closing = (brackets[0], brackets[1]) if brackets else (f"{branch.type}(", ")")
    is_single = branch.type == "tuple" and len(branch.items) == 1
    return opening + ", ".join(items) + ("," if is_single else "") + closing


def write_steps(record: StepRecord) -> bytes:
    """Return the contents of a `steps.json`."""
    return msgspec.json.encode(record) + b"\n"


def read_steps(path: Path) -> StepRecord:
    """Read a `steps.json`.

    Raises:
        UsageError: The file cannot be read, is damaged, or was written by a later release.
    """
    try:
        record = msgspec.json.decode(path.read_bytes(), type=StepRecord)
        _validate(record)
    except (OSError, ValueError, RecursionError, msgspec.DecodeError) as error:
        raise UsageError(f"{path}: cannot read the steps: {error}; replay the run to record them again") from error
    return record


def _validate(record: StepRecord) -> None:
    """Raise `ValueError` if the record refers to something that it does not contain."""
    if record.version != VERSION:
        raise ValueError(f"the format has version {record.version}, but this release reads version {VERSION}")
    if any(step.number != number for number, step in enumerate(record.steps, 1)):
        raise ValueError("the steps are not numbered consecutively")
    if any(not 0 <= step.time < 2**63 for step in record.steps):
        raise ValueError("the time of a step is out of range")
    effects = [effect for step in record.steps for effect in step.effects]
    keys = [key for selection in record.selections.values() for key in (*selection.steps, selection.evidence) if key]
    lines = [line for each in record.line_lists for line in each] + [effect.line for effect in effects]
    lines += [line for effect in effects for line in effect.callers]
    steps = [step.cause for step in record.steps] + [each.violation for each in record.selections.values()]
    steps += [number for effect in effects for number in (effect.applied, effect.discarded)]
    steps += [number for key in keys for number in (key.step, key.related)]
    steps += [number for each in record.messages for number in (each.step, each.left, each.gone, *each.deliveries)]
    for suspect in filter(None, (each.suspect for each in record.selections.values())):
        steps += [suspect.step, suspect.related]
        lines.append(suspect.line)
    for step in record.steps:
        lines += [step.handler, step.raised.line if step.raised else None, *(change.line for change in step.changes)]
    messages = [step.message for step in record.steps] + [effect.message for effect in effects]
    messages += [index for step in record.steps for index in step.other_messages]
    for name, references, valid in (
        ("step", steps, range(1, len(record.steps) + 1)),
        ("message", messages, range(len(record.messages))),
        ("function", [line.function for line in lines if line], range(len(record.functions))),
        ("list of lines", [step.ran for step in record.steps], range(len(record.line_lists))),
    ):
        for reference in references:
            if reference is not None and reference not in valid:
                raise ValueError(f"there is no {name} {reference}")
