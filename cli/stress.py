"""`upheld stress`: tests a Python object that threads or asyncio tasks share.

With `--json`, it prints a verdict object with `object`, `runs` (up to the first failure), `failed_runs`, `history` (or
null), `replay` (or empty), `calls` (a description of each method) and `interleaving`. The interleaving has a `Row` per
line.

If no run failed, `evidence` counts `runs`, thread `switches`, `cancellations` and the runs of each of the scheduling
`strategies`. Each entry of its `exhaustive` counts the `programs` (sets of concurrent calls) for which upheld tried
every schedule within the entry's limit of `preemptions`. An exception or blocked call that did not count as a failure
has a coverage entry whose `code` is `excused`.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final
lazy import ast
lazy import json

lazy from rich.console import RenderableType

from ..histories.acceptance import MODEL_GAPS, gaps_of
from ..histories.errors import UsageError
from ..platforms import shell
from .accepting import note_unknown_accepts
from .consent import TrustOption, with_consent
from .output import Output
from .parameters import Argument, Option
from .resolving import resolve_run
from .shared_options import SharedOptions, Use, takes_shared_options
from .status import Status
lazy from ..checkers.verdict import describe
lazy from ..harness.campaigns.executors import available_cores
lazy from ..harness.threads import StressResult
lazy from ..harness.threads.campaign import stress as run_stress
lazy from ..harness.threads.campaign import undecided_result
lazy from ..harness.threads.world import ThreadsWorld
lazy from ..harness.world import ReplayOptions, find_plan
lazy from ..reports.stress import render_stress_result
lazy from ..reports.summaries import run_argument
lazy from ..usercode.loading import load_object

RUNS: Final = 1000


@takes_shared_options(
    runs=Use(default=RUNS),
    jobs=Use("Default: one for each core; 1 with --model or --allow."),
    faults="stress only switches threads and cancels tasks; see --preemptions and --no-cancel",
)
def stress(
    output: Output,
    factory: Annotated[
        str | None,
        Argument(metavar="FACTORY", help="Class or function that creates the object: module:name or file.py:name."),
    ] = None,
    *,
    method: Annotated[
        list[str] | None, Option(metavar="A,B", help="Methods to call. Default: the public ones.")
    ] = None,
    exclude: Annotated[list[str] | None, Option(metavar="A,B", help="Methods to leave out.")] = None,
    argument: Annotated[
        list[str] | None, Option(metavar="NAME=VALUES", help="Values of a parameter: [1,2] or file.py:strategy.")
    ] = None,
    ignore_result: Annotated[
        list[str] | None, Option(metavar="A,B", help="Methods whose results may differ, or all.")
    ] = None,
    invariant: Annotated[
        str | None, Option(metavar="FUNCTION", help="Check of the object between calls: file.py:check.")
    ] = None,
    precondition: Annotated[
        list[str] | None, Option(metavar="TEXT", help="Assertion that may fail: its text or its method.")
    ] = None,
    must_finish: Annotated[
        list[str] | None, Option(metavar="A,B", help="Methods that must not stay blocked, or all.")
    ] = None,
    allow: Annotated[list[str] | None, Option(metavar="A,B", help="Side effects: network, processes, files.")] = None,
    model: Annotated[
        str | None,
        Option("--model", metavar="M", help="Model to check against: queue, counter, ...; or file.py:Model."),
    ] = None,
    call: Annotated[
        list[str] | None,
        Option(metavar="ACTION=METHOD", help="Method that performs an action. Repeatable."),
    ] = None,
    invoke: Annotated[
        str | None,
        Option(metavar="FUNCTION", help="Function to call instead of methods: file.py:invoke(object, call)."),
    ] = None,
    consistency: Annotated[
        str | None, Option(metavar="LEVEL", help="Isolation level of transactions. Default: strict-serializable.")
    ] = None,
    definite: Annotated[
        list[str] | None,
        Option(metavar="CLASS", help="Exception that means an operation had no effect: file.py:Aborted."),
    ] = None,
    threads: Annotated[int, Option(min=1, help="Number of concurrent threads or tasks.")] = 3,
    operations: Annotated[int, Option(min=1, help="Maximum operations per thread.")] = 4,
    preemptions: Annotated[
        int | None, Option(min=0, metavar="N", help="Run all schedules with up to N preemptions.")
    ] = None,
    max_stall: Annotated[
        float | None, Option(unit="s", help="Most time that passes at preemptions and awaits, such as 30s.")
    ] = None,
    no_cancel: Annotated[bool, Option("--no-cancel", help="Never cancel a task during a call.")] = False,
    cancel_safe: Annotated[
        list[str] | None, Option(metavar="A,B", help="Methods that must have no effect if cancelled.")
    ] = None,
    replay: Annotated[
        Path | None, Option(metavar="RUN", help="Replay a saved failure, such as latest; runs its code.")
    ] = None,
    trust: TrustOption = False,
    details: Annotated[bool, Option("--details", help="List the calls, guesses and excused exceptions.")] = False,
    shared: SharedOptions,
) -> Status:
    """Find races in a Python object that threads or tasks share.

    Calls its methods under many schedules. The results must be those of some sequential order, on the object itself or
    on a model. A failure is shrunk and printed with its interleaving.
    """
    if (factory is None) is (replay is None):
        raise UsageError(_usage_hint(factory, replay))
    if replay and (shared.runs != RUNS or shared.jobs or shared.keep_going or shared.accept):
        output.print_note("--runs, --jobs, --keep-going and --accept have no effect on a replay")
    elif preemptions is not None and shared.jobs:
        output.print_note("--jobs has no effect with --preemptions, where each schedule follows from earlier ones")
    if replay is not None:
        path = Path(resolve_run(str(replay), shared.store))
        path = find_plan(path).path if path.is_dir() else path
        options = ReplayOptions(store=shared.store, warn=output.print_error)
        result = with_consent(partial(_replay, output, path), options, path, trust=trust)
    else:
        with output.progress(f"stressing {factory}"):
            result = run_stress(
                factory or "",
                model,
                threads=threads,
                operations=operations,
                runs=shared.runs or RUNS,
                seed=output.seed or 0,
                calls=_parse_calls(call or []),
                invoke=invoke,
                store=shared.store,
                consistency=consistency,
                definite=definite or (),
                methods=method or None,
                exclude=exclude or (),
                arguments=dict(map(_parse_argument, argument or ())),
                ignore_results=ignore_result or (),
                invariant=invariant,
                preconditions=precondition or (),
                must_finish=must_finish or (),
                allow=allow or (),
                cancel=not no_cancel,
                cancel_safe=cancel_safe or (),
                preemptions=preemptions,
                max_stall=max_stall,
                accept=shared.accept,
                jobs=shared.jobs or (1 if model or allow else available_cores()),  # processes could share a real server
                keep_going=shared.keep_going,
                control=output.control,
                announce=lambda names: (
                    None if output.quiet or output.json else output.print_error(f"calling {', '.join(names)}")
                ),
            )
    if replay is None:
        gaps = (*MODEL_GAPS, *gaps_of("run", "full-object", "worker-failure"))
        note_unknown_accepts(output, shared.accept, map(describe, [result.verdict]), gaps, actions=result.calls)
    return print_stress_result(output, factory or str(replay), result, details=details or replay is not None)


def _replay(output: Output, path: Path, options: ReplayOptions) -> StressResult:
    with output.progress(f"stressing {path}"), output.control.stoppable():
        result = ThreadsWorld.replay(path, options)
    return undecided_result(output.control.reason) if output.control.stopped_by else result


def _usage_hint(factory: str | None, replay: Path | None) -> str:
    if factory and replay:
        return "pass either a factory or --replay, not both"
    return "pass a class or a factory, as in `upheld stress queue:Queue` or `upheld stress file.py:Class`"


def _parse_argument(assignment: str) -> tuple[str, Any]:
    name, _, text = assignment.partition("=")
    if name and text.startswith("["):
        for parse in (ast.literal_eval, json.loads):
            with suppress(ValueError, SyntaxError, TypeError, RecursionError):
                return name, parse(text)
    elif name and ":" in text:
        return name, load_object(text)
    example = shell.quote('key=["a","b"]')
    raise UsageError(f"--argument: {assignment!r} is not NAME=[VALUES] or NAME=file.py:strategy; example: {example}")


def _parse_calls(assignments: list[str]) -> dict[str, str]:
    pairs = [each.partition("=") for each in assignments]
    for action, equals, method in pairs:
        if not (action and equals and method):
            raise UsageError(f"--call: {action + equals + method!r} is not ACTION=METHOD; example: --call enqueue=put")
    return {action: method for action, _, method in pairs}


def print_stress_result(output: Output, subject: str, result: StressResult, *, details: bool = True) -> Status:
    verdict: dict[str, Any] = describe(result.verdict)
    output.show(lambda: _render(subject, result, details=details))
    history = str(result.folder / "history.jsonl") if result.folder else None
    return output.conclude(
        verdict["verdict"],
        {
            **verdict,
            "object": subject,
            "runs": result.runs,
            "failed_runs": result.failed_runs,
            "history": history,
            "replay": result.replay,
            "calls": dict(result.calls),
            "interleaving": result.interleaving,
        },
    )


def _render(subject: str, result: StressResult, *, details: bool) -> RenderableType:
    is_new = result.replay or result.calls  # a replay saves nothing
    run = run_argument(result.folder) if result.folder and is_new else ""
    return render_stress_result(subject, result, run, details=details)
