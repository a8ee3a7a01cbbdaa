"""`upheld spec test`: model-based testing.

With `--json`, it prints a verdict object with `specification`, `driver`, `plan` (or null) and `replay`. Its
`counterexample` is null, or steps with `action`, `arguments` and the `expected` states. The anomaly's `kind` is
`mismatch` if the implementation's state differs from the specification's. Otherwise the implementation `refused` an
allowed step, `raised` an exception, `exited` or `timed-out`.

Its `evidence` has `paths` (their kind, such as `random`), and the numbers of tested `behaviors`, `steps`, `states` and
`transitions`; `played` counts the steps by action.
"""

from __future__ import annotations

import sys
from contextlib import redirect_stdout
from typing import Annotated, Final

import click

from ...histories.text import as_names
from ..accepting import note_unknown_accepts
from ..option_sections import SectionedCommand
from ..output import Output, command
from ..parameters import Argument, Option
from ..shared_options import SharedOptions, Use, takes_shared_options
from ..specifications import parse_bounds
from ..status import Status
from .parameters import BoundsOption, ConfigOption, LabelsOption, MutantOption, protocols
lazy from ...checkers.verdict import Refuted, describe, verdict_name
lazy from ...harness.model_based.check import check_implementation
lazy from ...harness.model_based.world import SpecTestResult
lazy from ...reports.model_based import render_spec_test

_DRIVER_COMMAND: Final = "upheld.driver_command"
"""The key in click's context of the words after `--`."""


@takes_shared_options(
    runs=Use("Each is a behavior of --paths random. Default: 1000.", aliases=("--behaviors",)),
    max_time=Use(aliases=("--timeout",)),
    jobs="the behaviors are played in order through one driver",
    faults="only the actions of the specification are played; model a fault as an action",
    keep_going="the first failure decides the test's only verdict",
)
def spec_test(
    output: Output,
    specifications: Annotated[
        list[str],
        Argument(
            metavar="SPEC...",
            autocompletion=protocols,
            help="A protocol's name or file, a .tla file, ITF traces or a directory of them, or a .dot graph from TLC.",
        ),
    ],
    *,
    driver: Annotated[
        str | None, Option(metavar="FILE[:NAME]", help="Python driver: a class with a method for each action.")
    ] = None,
    bounds: BoundsOption = None,
    mutant: MutantOption = "",
    config: ConfigOption = None,
    paths: Annotated[
        str | None, Option(metavar="cover|random", help="Cover every transition (the default), or walk at random.")
    ] = None,
    steps: Annotated[int | None, Option(min=1, metavar="N", help="Steps per random behavior. Default: 50.")] = None,
    states: Annotated[int | None, Option(min=1, metavar="N", help="Most states to cover. Default: 1000000.")] = None,
    ignore: Annotated[
        list[str] | None,
        Option(metavar="NAME,...", help="Variables, or parts such as nodes.*.log, that the driver need not report."),
    ] = None,
    action_variable: Annotated[
        str | None, Option(metavar="NAME", help="Variable of a trace or graph that records the last action.")
    ] = None,
    arguments_variable: Annotated[
        str | None, Option(metavar="NAME", help="Variable of a trace or graph that records the last arguments.")
    ] = None,
    labels: LabelsOption = None,
    step_timeout: Annotated[float, Option(unit="s", help="Time limit for each step.")] = 10,
    details: Annotated[bool, Option("--details", help="List everything that was checked or set aside.")] = False,
    shared: SharedOptions,
) -> Status:
    """Test an implementation against a specification.

    Plays behaviors of the specification through a driver, and compares the states after each step. The driver is a
    Python class, or a COMMAND that speaks JSON lines. A failure is shrunk and saved for `upheld replay`.
    """
    subject = specifications[0]
    with output.progress(f"loading {subject}") as line, redirect_stdout(sys.stderr):  # a driver may print
        result = check_implementation(
            specifications,
            driver,
            command=click.get_current_context().meta[_DRIVER_COMMAND],
            bounds=parse_bounds(bounds or []),
            mutant=mutant,
            config=config,
            action_variable=action_variable,
            arguments_variable=arguments_variable,
            labels=labels,
            paths=paths,
            behaviors=shared.runs,
            steps=steps,
            seed=output.seed,
            states=states,
            step_timeout_s=step_timeout,
            ignore=as_names(ignore or ()),
            accept=shared.accept,
            store=shared.store,
            control=output.control,
            on_progress=lambda progress: setattr(line, "text", f"{subject}: {progress}"),
        )
    if not isinstance(result.verdict, Refuted):  # a failure ends the test before its gaps are known
        note_unknown_accepts(output, shared.accept, map(describe, [result.verdict]))
    return print_spec_test(output, result, details=details)


def print_spec_test(
    output: Output, result: SpecTestResult, *, details: bool = False, is_replay: bool = False
) -> Status:
    """Print the result of a test or a replay, and return the exit status."""
    output.show(lambda: render_spec_test(result, details=details, is_replay=is_replay))
    return output.conclude(verdict_name(result.verdict), result.to_json() if output.json else {})


class _WithDriverCommand(SectionedCommand):
    """A command that keeps the words after `--` apart from its other arguments."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        end = args.index("--") if "--" in args else len(args)
        ctx.meta[_DRIVER_COMMAND] = args[end + 1 :]
        return super().parse_args(ctx, args[:end])

    def collect_usage_pieces(self, ctx: click.Context) -> list[str]:
        return [*super().collect_usage_pieces(ctx), "[-- COMMAND...]"]


def build_command() -> click.Command:
    """Return `upheld spec test`."""
    plain = command("test", spec_test)
    return _WithDriverCommand("test", callback=plain.callback, params=plain.params, help=plain.help)
