"""Turns the steps of a failing run into its interleaving: who ran which source lines, and where each one stopped.

Only lines with a switch point are recorded. They are ranked by how likely they are to explain the failure, and the best
are shown. The scheduler does not know which objects a line uses, so the names of attributes stand in for them.
The user's own lines come first. Those of a library are folded, unless a thread stops or fails in them.
"""

from __future__ import annotations

import dis
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from enum import IntEnum
from functools import cache
from typing import Final

from msgspec.structs import replace

from ....checkers.verdict import Refuted
from ....usercode.local_functions import CONSTANT_LOADS
from ....usercode.ownership import library_name
from .. import properties
from ..caller import describe_call
from ..control.log import TraceStep
from ..control.points import Place, is_application_code, read_source
from ..plan import Switch
from ..recording import CallRecord, StressRun, format_error
from ..testbed import CheckedRun, Testbed, with_explanation
from .rows import Row, fold_lines, fold_loops, fold_middle, format_rows

BRIEF_LINES_MAX: Final = 16
BRIEF_ROWS_MAX: Final = 48
FULL_LINES_MAX: Final = 400
FULL_ROWS_MAX: Final = 900
"""The number of source lines, and of all rows, in an explanation and in a saved run."""

CONTEXT_LINES: Final = 2
TEXT_MAX: Final = 160
MUTATORS: Final = (
    "add",
    "append",
    "clear",
    "discard",
    "extend",
    "insert",
    "move",
    "pop",
    "put",
    "remove",
    "set",
    "update",
)
"""The prefixes of methods that probably change their object."""


class Rank(IntEnum):
    """The reasons to show a line, strongest first."""

    AT_SWITCH = 0
    RAISES = 1
    WRITES_DATA_OF_ERROR = 2
    WRITES_SAME_DATA = 3
    NEAR_SWITCH = 4
    READS_SAME_DATA = 5
    WRITES = 6
    CONCURRENT = 7
    SEQUENTIAL = 8


def with_interleaving(checked: CheckedRun, testbed: Testbed) -> CheckedRun:
    """Append the brief interleaving to the explanation of a failure that was run with `traces`."""
    points = testbed.runner.points
    switches = tuple(
        replace(switch, before=points.describe(choice.place) if choice.place else "")
        for switch, choice in zip(checked.plan.switches, checked.run.log.choices, strict=True)
    )
    plan = replace(checked.plan, switches=switches)
    if checked.verdict is None:
        return checked._replace(plan=plan)
    rows = Interleaving(checked, testbed).brief()
    if not isinstance(checked.verdict, Refuted):
        return checked._replace(plan=plan, verdict=with_explanation(checked.verdict, format_rows(rows)))
    kind = checked.verdict.anomaly.kind
    has_only_calls = all(row.kind in {"call", "result"} and row.actor == rows[0].actor for row in rows)
    if has_only_calls and kind in properties.KINDS:  # the explanation lists them already
        rows = []
    lines = format_rows(rows) or describe_switches(switches)
    plan = replace(plan, anomaly=kind)
    return checked._replace(plan=plan, verdict=with_explanation(checked.verdict, lines))


def describe_switches(switches: Sequence[Switch]) -> list[str]:
    """Describe the preemptions of a run whose steps were not recorded."""
    return [f"A thread is preempted at {switch.before}." for switch in switches if switch.before]


class Interleaving:
    """The interleaving of one run. It is empty unless the run was made with `traces`."""

    def __init__(self, checked: CheckedRun, testbed: Testbed) -> None:
        self._testbed, self._line = testbed, cache(_read_line)
        self._calls = {call.index: call for call in checked.run.calls}
        self._stalls = iter(checked.run.log.stalls)
        self._in_progress: dict[str, CallRecord] = {}
        self._names: defaultdict[Row, set[str]] = defaultdict(set)
        self._writes: set[Row] = set()
        self._failures: set[Row] = set()
        self._libraries: dict[str, str] = {}
        self._library_stops: set[Row] = set()
        self._has_library_preemption = checked.library_preemptions > 0
        errors = [error for _, error in checked.run.log.errors]
        errors += [call.error for call in checked.run.calls if call.error is not None and not call.operation.first]
        places = filter(None, map(testbed.runner.points.raised, errors))
        self._raising = {self._line("", place[0].co_filename, place).place for place in places}
        steps = checked.run.log.steps or ()
        self._has_application = any(step.caller for step in steps)
        rows = list(self._without_repeats(self._rows_of_run(checked.run)))
        rows += [self._result(actor, call) for actor, call in self._in_progress.items()]
        self._rows = fold_loops(fold_loops(rows))  # the second pass folds outer loops, and threads that spin in turn
        self._ranks = self._rank_lines()

    def brief(self) -> list[Row]:
        own, library = self._best(Rank.CONCURRENT)
        if len(own) > BRIEF_LINES_MAX:
            own = self._best(Rank.WRITES)[0][:BRIEF_LINES_MAX]
        if len(own) + len(library) > BRIEF_LINES_MAX or not self._has_library_preemption:
            library = self._best(Rank.WRITES if self._has_library_preemption else Rank.RAISES)[1]
        library = library[: max(BRIEF_LINES_MAX - len(own), BRIEF_LINES_MAX // 2)]
        return fold_middle(self._select([*own, *library]), BRIEF_ROWS_MAX)

    def full(self) -> list[Row]:
        own, library = self._best(Rank.SEQUENTIAL)
        return fold_middle(self._select([*own, *library][:FULL_LINES_MAX]), FULL_ROWS_MAX)

    def _best(self, rank_max: Rank) -> tuple[list[int], list[int]]:
        """Return the indices of the user's own lines and of those in libraries, each in order of rank."""
        best = sorted((at for at, rank in self._ranks.items() if rank <= rank_max), key=self._ranks.__getitem__)
        in_library = {at for at in best if self._rows[at].place in self._libraries}
        return [at for at in best if at not in in_library], [at for at in best if at in in_library]

    def _select(self, lines: Sequence[int]) -> list[Row]:
        ranks, rows = self._ranks, list(_mark_resumed(self._rows, self._libraries))
        kept = {*lines, *(at for at in ranks if ranks[at] is Rank.AT_SWITCH)}
        kept |= {*_find_calling_lines(rows, kept)}
        for at in kept:
            rows[at] = replace(rows[at], is_key=ranks[at] <= Rank.WRITES_SAME_DATA)
        is_complete = True  # the fold of a loop refers to the rows above it
        for at, row in enumerate(rows):
            is_complete = row.kind == "call" or (is_complete and (row.kind != "line" or at in kept))
            is_located = at - 1 in kept or rows[at - 1].kind != "line" or not row.actor.startswith("main ")
            if (row.kind == "fold" and is_complete) or (row.kind == "stop" and is_located):
                kept.add(at)
        return fold_lines(rows, kept, self._libraries)

    def _without_repeats(self, rows: Iterable[Row]) -> Iterator[Row]:
        """Yield each line once for all of its steps, including those in a library that it calls."""
        previous = own = None
        for row in rows:
            if row not in {previous, own}:
                yield (previous := row)
                own = own if row.place in self._libraries else row

    def _source_line(self, actor: str, place: Place) -> Row:
        """Return the row of a line, and note its library. If the user has no lines in the run, none counts as a library."""
        line = self._line(actor, place[0].co_filename, place)
        if self._has_application and not is_application_code(place[0]):
            self._libraries[line.place] = library_name(place[0].co_filename)
        return line

    def _rows_of_run(self, run: StressRun) -> Iterator[Row]:
        folded = [call.index for call in run.folded]
        is_folded = False
        for step in run.log.steps or ():
            if step.kind == "invokes":
                is_folded = step.operation in folded
                if step.operation in folded[:1]:
                    yield Row(f"main {run.noun}", "result", f"... {run.describe_folded()}")
            if not is_folded:
                yield from self._rows_of(step)

    def _rows_of(self, step: TraceStep) -> Iterator[Row]:
        actor = step.actor.removeprefix("the ").removeprefix("object's ").removeprefix("a ")
        points, place = self._testbed.runner.points, step.place
        call = None if step.operation is None else self._calls.get(step.operation)
        if call is not None and step.kind == "invokes":
            self._in_progress[actor] = call
            yield Row(actor, "call", _shorten(describe_call(self._testbed.caller, call.operation)))
        elif call is not None and step.kind == "completes":
            self._in_progress.pop(actor, None)
            if call.error is not None and (place := points.raised(call.error)):
                yield self._source_line(actor, place)
            yield self._result(actor, call)
        elif step.kind == "cancelled":
            yield Row(actor, "stop", "gets a cancellation request")
        elif step.kind == "loop stalls":
            yield Row(actor, "stop", f"the event loop stalls for {next(self._stalls).duration_s:,.10g} s")
        elif place is not None:
            line = self._source_line(actor, place)
            if line.place in self._libraries and step.caller is not None:
                yield self._source_line(actor, step.caller)
            yield line
            if step.kind == "point":
                point = points.at(place)
                self._names[line].update({point.name} - {"", "self"})
                if line.function != "__init__" and (point.access == "write" or point.name.startswith(MUTATORS)):
                    self._writes.add(line)
            else:
                yield (stop := Row(actor, "stop", self._describe_stop(step.kind, place)))
                if line.place in self._libraries:
                    self._library_stops.add(stop)
        elif actor in self._in_progress:
            yield Row(actor, "stop", step.kind)

    def _describe_stop(self, kind: str, place: Place) -> str:
        if kind not in {"preempted", "stalls"}:
            return f"{kind} in {place[0].co_name}"
        length = f" for {next(self._stalls).duration_s:,.10g} s" if kind == "stalls" else ""
        access = "leaves the block" if _leaves_block(place) else self._testbed.runner.points.at(place).does
        return f"preempted{length} in {place[0].co_name}, before it {access}"

    def _result(self, actor: str, call: CallRecord) -> Row:
        if call.error is not None:
            ending = f"raises {format_error(call.error)}"
        else:
            ending = call.outcome.describe() if call.outcome else "never returns" if call.is_blocked else "is cancelled"
        name = describe_call(self._testbed.caller, call.operation)
        row = Row(actor, "result", f"{_shorten(name)} {_shorten(ending)}")
        if call.is_blocked or (call.error is not None and not call.operation.first):
            self._failures.add(row)
        return row

    def _rank_lines(self) -> dict[int, Rank]:
        """Return the rank of each source line, by its index."""
        rows, distances = self._rows, self._distances(in_libraries=False) | self._distances(in_libraries=True)
        users: defaultdict[str, set[str]] = defaultdict(set)
        for at in distances:
            for name in self._names[rows[at]]:
                users[name].add(rows[at].actor)
        of_errors = {name for row, names in self._names.items() if row.place in self._raising for name in names}
        ranks, seen = {}, set[Row]()
        for at, row in enumerate(rows):
            if row.kind == "call":
                seen = {each for each in seen if each.actor != row.actor}
            if row.kind != "line":
                continue
            is_concurrent = not row.actor.startswith("main ")
            is_new = is_concurrent and row not in seen
            is_shared = is_new and any(users[name] - {row.actor} for name in self._names[row])
            reasons = {
                Rank.AT_SWITCH: distances.get(at) == 0,
                Rank.RAISES: is_new and row.place in self._raising and not row.actor.startswith(("thread", "task")),
                Rank.WRITES_DATA_OF_ERROR: is_new and row in self._writes and bool(of_errors & self._names[row]),
                Rank.WRITES_SAME_DATA: is_shared and row in self._writes,
                Rank.NEAR_SWITCH: at in distances,
                Rank.READS_SAME_DATA: is_shared,
                Rank.WRITES: is_new and row in self._writes,
                Rank.CONCURRENT: is_concurrent,
            }
            ranks[at] = next((rank for rank, applies in reasons.items() if applies), Rank.SEQUENTIAL)
            seen.add(row)
        return ranks

    def _distances(self, *, in_libraries: bool) -> dict[int, int]:
        """Return the lines near a stop or a failure of their call, each with the number of rows in between.

        The user's own lines and those of libraries are counted separately.
        """
        rows, distances = self._rows, dict[int, int]()
        by_actor = defaultdict(list)
        for at, row in enumerate(rows):
            is_library = row.place in self._libraries or (row.kind == "fold" and rows[at - 1].place in self._libraries)
            is_shared = row.kind in {"call", "result"} or row in self._library_stops
            if is_shared or is_library == in_libraries:
                by_actor[row.actor].append(at)
        for actor, indices in by_actor.items():
            for position, at in enumerate(indices):
                if rows[at] not in self._failures and (rows[at].kind != "stop" or actor.startswith("main ")):
                    continue
                if in_libraries and rows[at].kind == "result" and rows[at - 1].place not in self._libraries:
                    continue
                before = indices[max(0, position - 1 - CONTEXT_LINES) : position]
                for side in (reversed(before), indices[position + 1 : position + 2 + CONTEXT_LINES]):
                    for distance, index in enumerate(side):
                        if rows[index].kind in {"call", "result"}:
                            break
                        distances[index] = min(distance, distances.get(index, distance))
        return distances


def _find_calling_lines(rows: Sequence[Row], kept: Collection[int]) -> Iterator[int]:
    """Yield, for each kept line of a call, the last line that it ran in the file of the method that was called."""
    latest: dict[str, int | None] = {}
    for at, row in enumerate(rows):
        if row.kind == "call":
            latest[row.actor] = None
        elif row.kind == "line" and row.actor in latest:
            caller = latest[row.actor]
            if caller is None or rows[caller].place.rpartition(":")[0] == row.place.rpartition(":")[0]:
                latest[row.actor] = at
            elif at in kept:
                yield caller


def _mark_resumed(rows: Sequence[Row], library_places: Collection[str]) -> Iterator[Row]:
    """Mark the second part of each interrupted line, which would otherwise seem to run twice."""
    interrupted: dict[str, set[Row]] = {}
    own: dict[str, Row] = {}
    for at, row in enumerate(rows):
        lines = interrupted.pop(row.actor, set())
        is_resumed = row in lines and row.kind == "line"
        yield replace(row, text=f"{row.text}  (resumed)") if is_resumed else row
        if row.kind == "stop":
            interrupted[row.actor] = {rows[at - 1], own.get(row.actor, row)}
        elif is_resumed:
            interrupted[row.actor] = lines - {row}
        if row.kind == "line" and row.place not in library_places:
            own[row.actor] = row


def _read_line(actor: str, file: str, place: Place) -> Row:
    """Return the row of a source line. `file` is a parameter because code objects of different files can be equal."""
    code, offset = place
    numbers = [line for begin, _, line in code.co_lines() if begin <= offset and line]
    location, text = read_source(file, numbers[-1] if numbers else code.co_firstlineno)
    text = _shorten(text) or f"(in {code.co_name})"
    return Row(actor, "line", text + "  (exit)" * _leaves_block(place), _shorten(location), code.co_name)


def _leaves_block(place: Place) -> bool:
    """Return whether the instruction is the call of `__exit__`, whose three Nones have no source text of their own."""
    code, offset = place
    if code.co_code[offset] != dis.opmap["CALL"]:
        return False
    *before, call = [each for each in dis.get_instructions(code) if each.offset <= offset]
    return all(
        each.opname in CONSTANT_LOADS and each.argval is None and each.positions == call.positions
        for each in before[-3:]
    )


def _shorten(text: str) -> str:
    """Return one line of limited length that can be encoded as UTF-8."""
    text = text.replace("\n", "\\n").encode(errors="backslashreplace").decode()
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."
