"""`exercise`: generates operations for any system, records the history, and checks it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from ...checkers.assess import assess
from ...checkers.verdict import Undecided, Verdict, finding_fields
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
    """Run concurrent clients against a system, as fast as it responds, and check the history for linearizability.

        exercise(lambda call: ask_server(call.action, call.key, call.argument), "kv")

    The verdict's notes show when operations succeeded, and how long before the end the last one did. The verdict is
    undecided if no operation succeeded, or if all returned the same result.

    Args:
        invoke: Performs an operation and returns its result. `call.process` identifies the client, which is useful for
            per-client connections. An exception is recorded as an indeterminate result.
        model: The model to check against.
        actions: The model actions that the system supports. Default: all.
        clients: The number of clients. Each is a thread.
        operations: The maximum number of operations per client.
        seed: The random seed for the operations. It does not control their timing.
        definite: Exceptions that mean the operation had no effect.
        path: The file in which to record the history. By default it is not saved.

    Raises:
        UsageError: A result is not a JSON value, or a recording already exists at `path`.
    """
    resolved_model = model_named(model) if isinstance(model, str) else model
    subject = Subject(
        make=lambda: None,
        model=resolved_model,
        actions=tuple(sorted(resolved_model.actions if actions is None else actions)),
        perform=lambda _, call: invoke(call),
    )
    program = draw(subject, SeededRng(stream(seed, "exercise")), threads=clients, operations=operations)
    with TemporaryDirectory() as folder:
        file = path or Path(folder) / "history.jsonl"
        header = Header(model=model if isinstance(model, str) else None, seed=seed)
        with record(file, header=header, definite=definite) as recorder, ThreadPoolExecutor(clients) as pool:
            schedule = [
                [each for each in program if each.thread == client and not each.last] for client in range(clients)
            ]
            running = [pool.submit(_run_client, subject, recorder, client_operations) for client_operations in schedule]
            results = [each for client in running for each in client.result()]
            results += _run_client(subject, recorder, [each for each in program if each.last])
        history = read_history(file)
        reads = not acknowledgements(resolved_model).keys() >= set(subject.actions)
        return qualify_verdict(assess(history, model=resolved_model).verdict, history, results, reads=reads)


def _run_client(subject: Subject, recorder: Recorder, schedule: Sequence[ThreadOperation]) -> list[str]:
    """Perform one client's operations and return their results. Errors are recorded, and the client continues."""
    results = []
    for planned in schedule:
        argument = MISSING if planned.argument is None else planned.argument
        call = Call(planned.action, planned.key, planned.argument, planned.thread)
        try:
            with recorder.operation(
                process=planned.thread, action=planned.action, key=planned.key, argument=argument
            ) as operation:
                result = subject.perform(None, call)
                operation.result = subject.to_value(planned.action, result)
        except UsageError:
            raise
        except Exception:  # noqa: BLE001, S112  # the recorder has recorded the error
            continue
        results.append(format_result(result))
    return results


# --- vacuity: a server that is down, or that always returns the same result, contradicts no model


SLICES: Final = 10
"""The number of equal time slices in which successful operations are counted."""


def format_result(result: Any) -> str:
    """Return a canonical string for a result, so that equal results compare equal."""
    try:
        return to_json(freeze(result))
    except Exception:  # noqa: BLE001  # an acknowledgment may be any object
        return repr(result)


def qualify_verdict(verdict: Verdict, history: History, results: Collection[str], *, reads: bool) -> Verdict:
    """Add success statistics to a verdict, and make it undecided if the run proves nothing.

    Args:
        verdict: The checker's verdict on `history`.
        history: The client history, with times.
        results: The raw result of each successful operation, even if the history omits it.
        reads: Whether some operations return more than an acknowledgment.
    """
    completions = [
        event for event in history if event.kind is not Kind.INVOKE and event.process not in {"nemesis", PHASES}
    ]

    reason = _why_vacuous(results, completions, reads=reads)
    if reason:
        fields = finding_fields(verdict, consistency="", evidence={}, notes=())
        verdict = Undecided(f"nothing was proven: {reason}", is_vacuous=True, **fields)
    if isinstance(verdict, Undecided) and verdict.is_vacuous:
        error = next((event.error for event in completions if event.error is not None), None)
        verdict = replace(verdict, reason=verdict.reason + (f"; the first error: {error}" if error else ""))
    return _with_successes(verdict, history[0].time or 0, completions)


def _why_vacuous(results: Collection[str], completions: Sequence[Event], *, reads: bool) -> str:
    """Return the reason why the results prove nothing under any model, or ""."""
    if not results:
        return f"none of {len(completions)} operations succeeded"
    if reads and len(set(results)) == 1:
        return (
            f"every operation returned {next(iter(results))}, {len(results)} times; "
            "does the function return the system's response?"
        )
    return ""


def _with_successes(verdict: Verdict, begin_ns: int, completions: Sequence[Event]) -> Verdict:
    """Add the times of successful operations. A system that stopped responding was only tested until then."""
    times = [event.time or 0 for event in completions if event.kind is Kind.OK]
    end_ns, last_ns = completions[-1].time or 0, max(times, default=begin_ns)
    slice_ns, silent_ns = (end_ns - begin_ns) // SLICES + 1, end_ns - last_ns
    counts = [0] * SLICES
    for time_ns in times:
        counts[(time_ns - begin_ns) // slice_ns] += 1
    over_time = f"operations that succeeded in each tenth of the run: {' '.join(map(str, counts))}"
    notes = [over_time + (f"; none in the last {format_seconds(silent_ns)}" if silent_ns > slice_ns else "")]
    unsuccessful = [event for event in completions if (event.time or 0) > last_ns]
    if len(unsuccessful) > 1:
        notes.append(
            f"nothing succeeded in the last {format_seconds(silent_ns)}, in which {len(unsuccessful)} operations were tried: "
            f"the verdict covers what came before; the first error after that: {unsuccessful[0].error}"
        )
    evidence = {**verdict.evidence, "successes": counts, "slice_ns": slice_ns, "silent_ns": silent_ns}
    return replace(verdict, evidence=evidence, notes=(*verdict.notes, *(notes if times else ())))


def format_seconds(time_ns: int) -> str:
    """Format a duration, as in `1.250 s`."""
    return f"{time_ns / 1_000_000_000:.3f} s"
