"""A client of anything: whoever can perform one operation gets the operations, the recording and the verdict."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from ...checkers.assess import assess
from ...checkers.verdict import Undecided, Verdict, finding_of
from ...histories.errors import UsageError
from ...histories.event import MISSING, PHASES, Event, Kind
from ...histories.files import read_history
from ...histories.history import Header, History
from ...histories.recorder import Recorder, record
from ...histories.values import freeze, to_json
from ...specs.model import Call, Model, acknowledgements
from ...specs.objects import model_named
from ..randomness import SeededRng, stream
from .plan import ThreadOperation, draw
from .subject import Subject


def exercise(
    invoke: Callable[[Call], Any],
    model: Model[Any] | str,
    *,
    actions: Collection[str] | None = None,
    clients: int = 4,
    operations: int = 30,
    seed: int = 0,
    definite: tuple[type[BaseException], ...] = (),
    path: Path | str | None = None,
) -> Verdict:
    """Use a system with several clients at once, as fast as it answers, and judge whether what they saw is linearizable.

        exercise(lambda call: ask_server(call.action, call.key, call.argument), "kv")

    The notes of the verdict tell when operations succeeded, and how long before the end the last one did. It is undecided
    where nothing was proven: no operation succeeded, or all were answered alike.

    Args:
        invoke: performs an operation and answers its result; `call.process` says whose it is, for clients with connections
            of their own. What it raises is recorded: it may or may not have been done.
        model: what the system should be.
        actions: those of the model that the system has; None: all.
        clients: how many there are; each is a thread.
        operations: how many each of them performs, at most.
        seed: decides what they do; not when.
        definite: exceptions that rule out that anything was done.
        path: where the history is recorded; None keeps none.

    Raises:
        UsageError: a result is no JSON value, or there is a recording at that path.
    """
    held = model_named(model) if isinstance(model, str) else model
    used = Subject(
        make=lambda: None,
        model=held,
        actions=tuple(sorted(held.actions if actions is None else actions)),
        perform=lambda _, call: invoke(call),
    )
    program = draw(used, SeededRng(stream(seed, "exercise")), threads=clients, operations=operations)
    with TemporaryDirectory() as folder:
        file = path or Path(folder) / "history.jsonl"
        header = Header(model=model if isinstance(model, str) else None, seed=seed)
        with record(file, header=header, definite=definite) as recorder, ThreadPoolExecutor(clients) as pool:
            turns = [[each for each in program if each.thread == client and not each.last] for client in range(clients)]
            running = [pool.submit(_use, used, recorder, mine) for mine in turns]
            answers = [each for client in running for each in client.result()]
            answers += _use(used, recorder, [each for each in program if each.last])
        history = read_history(file)
        reads = not acknowledgements(held).keys() >= set(used.actions)
        return weighed(assess(history, model=held).verdict, history, answers, reads=reads)


def _use(used: Subject, recorder: Recorder, turns: Sequence[ThreadOperation]) -> list[str]:
    """What came back to one client; what went wrong stands in the history, and it goes on."""
    answers = []
    for asked in turns:
        argument = MISSING if asked.argument is None else asked.argument
        call = Call(asked.action, asked.key, asked.argument, asked.thread)
        try:
            with recorder.operation(
                process=asked.thread, action=asked.action, key=asked.key, argument=argument
            ) as operation:
                result = used.perform(None, call)
                operation.result = used.answer(asked.action, result)
        except UsageError:
            raise
        except Exception:  # noqa: BLE001, S112  # whatever went wrong has been recorded
            continue
        answers.append(answer(result))
    return answers


# --- what a verdict on a server is worth: one that is not there contradicts no model, nor does one that answers all alike


SLICES: Final = 10
"""Into so many parts of equal length a run is divided, to show when operations succeeded."""


def answer(result: Any) -> str:
    """What came back, as a text that is the same for the same answer."""
    try:
        return to_json(freeze(result))
    except Exception:  # noqa: BLE001  # an acknowledgement may be anything
        return repr(result)


def weighed(verdict: Verdict, history: History, answers: Collection[str], *, reads: bool) -> Verdict:
    """The verdict with what it rests on; undecided where nothing was proven.

    Args:
        verdict: on that history.
        history: what the clients saw, with times.
        answers: what came back of each operation that succeeded, whatever the history makes of it.
        reads: whether some operations ask for more than an acknowledgement.
    """
    ended = [event for event in history if event.kind is not Kind.INVOKE and event.process not in {"nemesis", PHASES}]

    reason = _why_nothing(answers, ended, reads=reads)
    if reason:
        about = finding_of(verdict, consistency="", evidence={}, notes=())
        verdict = Undecided(f"nothing was proven: {reason}", is_vacuous=True, **about)
    if isinstance(verdict, Undecided) and verdict.is_vacuous:
        error = next((event.error for event in ended if event.error is not None), None)
        verdict = replace(verdict, reason=verdict.reason + (f"; the first error: {error}" if error else ""))
    return _with_successes(verdict, history[0].time or 0, ended)


def _why_nothing(answers: Collection[str], ended: Sequence[Event], *, reads: bool) -> str:
    """Why the answers prove nothing, whatever the model is; "" where they may."""
    if not answers:
        return f"none of {len(ended)} operations succeeded"
    if reads and len(set(answers)) == 1:
        return (
            f"whatever was asked, the answer was {next(iter(answers))}, {len(answers)} times; "
            "does the function return what the system answers?"
        )
    return ""


def _with_successes(verdict: Verdict, begin_ns: int, ended: Sequence[Event]) -> Verdict:
    """The verdict, and when operations succeeded: a system that fell silent was put to the test only until then."""
    times = [event.time or 0 for event in ended if event.kind is Kind.OK]
    end_ns, last_ns = ended[-1].time or 0, max(times, default=begin_ns)
    slice_ns, silent_ns = (end_ns - begin_ns) // SLICES + 1, end_ns - last_ns
    counts = [0] * SLICES
    for time_ns in times:
        counts[(time_ns - begin_ns) // slice_ns] += 1
    over_time = f"operations that succeeded in each tenth of the run: {' '.join(map(str, counts))}"
    notes = [over_time + (f"; none in the last {in_seconds(silent_ns)}" if silent_ns > slice_ns else "")]
    in_vain = [event for event in ended if (event.time or 0) > last_ns]
    if len(in_vain) > 1:
        notes.append(
            f"nothing succeeded in the last {in_seconds(silent_ns)}, in which {len(in_vain)} operations were tried: "
            f"the verdict covers what came before; the first error then: {in_vain[0].error}"
        )
    evidence = {**verdict.evidence, "successes": counts, "slice_ns": slice_ns, "silent_ns": silent_ns}
    return replace(verdict, evidence=evidence, notes=(*verdict.notes, *(notes if times else ())))


def in_seconds(time_ns: int) -> str:
    """`1.250 s`."""
    return f"{time_ns / 1_000_000_000:.3f} s"
