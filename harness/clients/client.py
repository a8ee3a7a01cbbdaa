"""`exercise`: generates operations for any system, records the history, and checks it."""

from __future__ import annotations

import inspect
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from ...checkers.assessment import Question
from ...checkers.inference.optional_results import set_aside_optional_results
from ...checkers.isolation.durability import FINAL_SESSION
from ...checkers.verdict import Refuted, Verdict, with_keyword_advice
from ...histories.acceptance import CLIENT_GAPS, describe_unmatched, gaps_of
from ...histories.coverage import CoverageEntry, describe_omitted
from ...histories.durations import parse_duration
from ...histories.errors import MalformedHistory, UsageError
from ...histories.event import MISSING, Missing
from ...histories.files import read_history
from ...histories.header import OPTIONAL_RESULTS
from ...histories.history import Header
from ...histories.open_operation import describe_exception, freeze_for_recording
from ...histories.recorder import record
from ...histories.values import Map, Value, to_json
from ...specs.model import Call, Model, get_with_initial, model_name
from ...specs.objects import MODELS, MultiRegister
from ...specs.workloads import Workload, workload_for
from ...specs.workloads.locks import set_long_holds
from ...specs.workloads.omitted import omitted_actions
from ..modules import builtin_model
from ..transactions import is_about_isolation, with_levels
from .call_thread import in_background
from .client_run import ClientRun, ThreadClient
from .client_verdicts import (
    assertion_entries,
    check_clients,
    contention_entry,
    final_reads_entry,
    with_lease_note,
)


def exercise(
    invoke: Callable[[Call], Any],
    model: Model[Any] | str,
    *,
    actions: Collection[str] | None = None,
    clients: int = 4,
    operations: int = 200,
    seed: int = 0,
    definite: tuple[type[BaseException], ...] = (),
    path: Path | str | None = None,
    initial: Any = MISSING,
    timeout: float = 10.0,
    accept: Collection[str] = (),
    consistency: str | None = None,
    hold_locks: float | str = 0,
) -> Verdict:
    """Run concurrent clients against a system, and check the history.

        exercise(lambda call: ask_server(call.action, call.key, call.argument), "kv")

    The clients run the model's workload: first in turns, then all at once, and then one of them reads everything back.
    While all run at once, they often begin a step together on one key, and some calls stall briefly inside `invoke`.
    The verdict is undecided instead of upheld if an action never succeeded, if the final reads miss an acknowledged
    write, if a call did not return or failed an assertion, or if all operations returned the same result.

    The notes say how many operations succeeded in each tenth of the run, and whether the last ones did. For
    transactions, they count those that committed, aborted, are indeterminate or began while a conflicting one was
    running, and name the most frequent exception if more than 5% are indeterminate.

    Args:
        invoke: Performs an operation and returns its result. `call.process` identifies the client, which is useful for
            per-client connections. An exception is recorded as an indeterminate result.
        model: The model to check against.
        actions: The model actions that the system supports. Default: all.
        clients: The number of clients. Each is a thread.
        operations: The approximate number of operations per client while all run at once.
        seed: The random seed for the operations. It does not control their timing, which can also change them.
        definite: Exceptions that mean the operation had no effect.
        path: The file in which to record the history. By default it is not saved.
        initial: The initial value, as for `--initial`: the contents of the object, or its size if the model has one.
            A model instance can carry it instead.
        timeout: Seconds after which a client whose call has not returned is stopped.
        accept: The names of the unchecked coverage entries that must not make the verdict undecided, or `["all"]`.
        consistency: Comma-separated consistency models or isolation levels that must hold. Default: linearizability,
            which for transactions is strict serializability.
        hold_locks: The time for which some locks are held, in seconds or as a string such as "500ms". It finds leases
            that expire under their holder, and is added to `timeout`.

    Raises:
        UsageError: An argument is invalid, a result is not a JSON value, or a recording already exists at `path`.
    """
    if clients < 1 or operations < 1 or not timeout > 0:
        raise UsageError(f"clients, operations and timeout must be above 0, got {clients}, {operations} and {timeout}")
    if inspect.iscoroutinefunction(invoke):
        raise UsageError("the client is async; give a plain function, which may call asyncio.run")
    accept = [accept] if isinstance(accept, str) else accept
    initial = freeze_for_recording(initial)
    workload = workload_for(with_initial_value(model, initial), actions)
    entries = omitted_actions(workload.model, workload.actions, "extend actions=")
    if workload.initial_read is not None:
        initial = read_initial(invoke, workload, workload.initial_read, timeout)
        workload = workload_for(with_initial_value(model, initial), actions)
        entries.append(first_read_entry(initial))
    set_long_holds(workload, parse_duration(hold_locks, "hold_locks"))
    timeout += workload.long_hold_s  # an acquire may block for that long
    workload.may_repeat = consistency in {None, "linearizable"}
    question = Question(model=workload.model, consistency=consistency, accept=accept)
    if is_about_isolation(question) and not isinstance(workload.model, MultiRegister):
        raise UsageError(f"{consistency} is a level for transactions; use the model list-append or rw-register")
    # Most levels allow stale reads, so only final reads that must be current reveal a dropped commit.
    final_session = clients if is_about_isolation(question) else None
    extra = Map({OPTIONAL_RESULTS: True} | ({} if final_session is None else {FINAL_SESSION: final_session}))
    with TemporaryDirectory() as folder:
        file = path or Path(folder) / "history.jsonl"
        header = Header(model=_name_for_header(model), seed=seed, initial=initial, extra=extra)
        with record(file, header=header, definite=definite, fsync="close" if path else "never") as recorder:
            pool = [ThreadClient(invoke, workload, recorder, number, clients, seed) for number in range(clients)]
            run = ClientRun(workload, pool, timeout, final_session=final_session)
            run.perform(operations)
        history = read_history(file)
        if not len(history):
            raise UsageError(f"no operation can be made with only {', '.join(sorted(workload.actions))}; add an action")
        omitted = sum((client.optional.omitted for client in pool), Counter[str]())
        checked, set_aside = set_aside_optional_results(history, workload.model, omitted)
        entries += [*set_aside, *_run_entries(run, workload, clients, timeout)]
        entries += assertion_entries([text for client in pool for text in client.failed_assertions])
        raised = sum((client.raised for client in pool), Counter[str]())
        more_load = "raise clients= or operations="
        verdict, frontier = check_clients(
            history, checked, question, workload.model, workload, entries=entries, more_load=more_load
        )
    verdict = with_lease_note(verdict, workload.long_hold_s)
    verdict = with_levels(verdict, frontier)
    notes = [f"not checked: {entry}" for entry in verdict.coverage if entry.treatment == "accepted"]
    gaps = (*CLIENT_GAPS, *((entry.kind, entry.name) for entry in verdict.coverage))
    notes += describe_unmatched(accept, gaps_of("action", *workload.actions), gaps)
    counts = [f"{count:,} of the calls raised {name}" for name, count in sorted(raised.items())]
    if not isinstance(verdict, Refuted):
        notes += describe_omitted(entries)
    return with_keyword_hints(replace(verdict, notes=(*counts, *verdict.notes, *notes)), model, initial)


def _name_for_header(model: Model[Any] | str) -> str | None:
    """Return the name under which `upheld check` finds the same model, or None if it is not built in or has options."""
    if isinstance(model, str):
        return model
    name = model_name(model)
    is_plain = type(model) is MODELS.get(name) and vars(model) == vars(builtin_model(name))
    return name if is_plain else None


def with_initial_value(model: Model[Any] | str, initial: Value | Missing) -> Model[Any]:
    """Return the model with the initial value, or raise `UsageError` if it does not take it."""
    resolved = builtin_model(model) if isinstance(model, str) else model
    if isinstance(initial, Missing):
        return resolved
    with_initial = get_with_initial(resolved)
    try:
        started = resolved if with_initial is None else with_initial(initial)
        started.initial()
    except MalformedHistory as problem:
        raise UsageError(f"invalid initial value: {problem}") from problem
    if started is resolved:
        raise UsageError(f"the model {model_name(resolved)} takes no initial value, or has one already; omit initial=")
    return started


def read_initial(invoke: Callable[[Call], Any], workload: Workload, read: Call, timeout_s: float) -> Value:
    """Ask the system for its initial value, or raise `UsageError`."""
    problem = f"`actions` has no {read.action}"
    if read.action in workload.actions:
        future = in_background(invoke, Call(read.action, read.key, read.argument, 0))
        try:
            value: Value = freeze_for_recording(future.result(timeout_s))
        except Exception as error:  # noqa: BLE001  # the user's function may raise anything
            problem = f"{read.action} raised {describe_exception(error)}"
        else:
            if value:
                return value
            problem = f"{read.action} returned {to_json(value)}"
    raise UsageError(
        f"the initial value of the {model_name(workload.model)} is unknown, since {problem}; pass initial="
    )


def first_read_entry(initial: Value) -> CoverageEntry:
    """Return the coverage entry for an initial value that was read from the system."""
    reason = f"taken from a first read: {to_json(initial)}"
    return CoverageEntry(kind="initial", name="value", treatment="interpreted", reason=reason, remedy="pass initial=")


def _run_entries(run: ClientRun, workload: Workload, clients: int, timeout_s: float) -> Iterator[CoverageEntry]:
    yield final_reads_entry(
        run.uncovered,
        have_failed=run.have_reads_failed,
        remedy="keep the system running, and return None instead of raising if nothing is there",
    )
    if run.stuck:
        yield CoverageEntry(
            kind="run",
            name="timeouts",
            treatment="unchecked",
            reason=f"{run.stuck[0].action} did not return within {timeout_s:g} s, so its client stopped",
            count=len(run.stuck),
            remedy="look for a deadlock or a lost element, or raise timeout=",
        )
    if clients < workload.clients_min:
        yield contention_entry(f"pass clients={workload.clients_min} or more")


def with_keyword_hints(verdict: Verdict, model: Model[Any] | str, initial: Value | Missing) -> Verdict:
    """Name the keywords of `exercise` that the user may need, in place of options of the command line."""
    is_sized = isinstance(model, str) and getattr(MODELS.get(model), "is_sized", False)
    if isinstance(verdict, Refuted) and is_sized and isinstance(initial, Missing):
        return replace(verdict, notes=(*verdict.notes, f"no size was given for the {model}; pass it as initial="))
    return with_keyword_advice(verdict)
