"""`upheld spec`: protocols that are specified, and all of their states."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

from .epilogs import epilog
from .options import nanoseconds, seconds
from .output import Commands, Output, command
from .parameters import Argument, Option
from .specifications import blamed, bounds_of, map_of, specification_of
from .status import Status, gravest, status_of

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ..checkers.exploration.check import SpecAnswer

spec: Final = Commands(
    name="spec",
    help="Specify a protocol, and visit all of its states.",
    epilog=epilog("spec"),
)


def protocols(incomplete: str) -> list[str]:
    """The protocols whose names begin so."""
    from ..specs.protocols.registry import HOMES

    return [name for name in HOMES if name.startswith(incomplete)]


ProtocolArgument = Annotated[
    str,
    Argument(
        metavar="PROTOCOL", autocompletion=protocols, help="A name of `upheld spec list`, or a file that exports SPEC."
    ),
]
BoundsOption = Annotated[
    list[str] | None,
    Option("--bounds", metavar="NAME=N,...", help="How far to go; `upheld spec show` names what can be bounded."),
]
VariantOption = Annotated[str, Option("--variant", metavar="V", help="One that is broken on purpose.")]


def list_protocols(output: Output) -> Status:
    """List the protocols that are specified."""
    from ..reports.protocols import protocol_row, protocol_table
    from ..specs.protocols.registry import HOMES, specification

    rows = [protocol_row(specification(name)) for name in HOMES]
    output.show(lambda: protocol_table(rows))
    output.emit_json({"protocols": rows})
    return Status.UPHELD


def show(
    output: Output, protocol: ProtocolArgument, *, bounds: BoundsOption = None, variant: VariantOption = ""
) -> Status:
    """Show what a protocol says.

    That is what can happen, what must be true, what can be bounded, and how it is broken on purpose. Few states are drawn.
    """
    from ..reports.protocols import Described, drawn
    from ..specs.protocols import rules_of

    found = specification_of(protocol)
    with blamed(found.protocol):
        told = bounds_of(bounds or [])
        rules = rules_of(found.built(variant, told))
        described = Described(found, {**found.bounds, **told}, rules, drawn(rules))
        output.show(lambda: described)
    output.emit_json(described.told())
    return Status.UPHELD


def explore(
    output: Output,
    protocol: ProtocolArgument,
    *,
    bounds: BoundsOption = None,
    variant: VariantOption = "",
    liveness: Annotated[bool, Option("--liveness", help="Also whether what must come true does.")] = False,
    refinement: Annotated[
        bool, Option("--refinement", help="Also whether a simpler protocol could do the same.")
    ] = False,
    symmetry: Annotated[bool, Option("--symmetry", help="Take states for one that differ in names alone.")] = False,
    lean: Annotated[bool, Option("--lean", help="Keep 64 bits of each state, for more of them.")] = False,
    jobs: Annotated[int, Option("--jobs", "-j", min=1, metavar="N", help="Processes that share the work.")] = 1,
    states: Annotated[int, Option(min=1, metavar="N", help="Give up after so many states.")] = 5_000_000,
    timeout: Annotated[str | None, Option(metavar="S", help="Wall time for each answer, such as 90s.")] = None,
    itf: Annotated[
        Path | None, Option("--itf", metavar="FILE", help="Write the first counter-example for other tools.")
    ] = None,
) -> Status:
    """Find the shortest run to a wrong state.

    All states within the bounds are visited. Upheld says that none of them is wrong.
    """
    from ..checkers.exploration.check import SpecQuestion, check
    from ..specs.protocols import rules_of

    found = specification_of(protocol)
    told = {**found.bounds, **bounds_of(bounds or [])}
    question = SpecQuestion(
        refinement=refinement,
        liveness=liveness,
        lean=lean,
        symmetric=symmetry,
        states_max=states,
        jobs=jobs,
        timeout_s=seconds(timeout, "--timeout"),
    )
    subject = " ".join(
        [found.name, *([variant] if variant else []), *(f"{name}={bound}" for name, bound in told.items())]
    )
    answers = []
    with output.progress(f"exploring {subject}") as line, blamed(found.protocol):

        def hear(count: int, depth: int) -> None:
            line.told = f"exploring {subject}: {count:,} states in {depth:,} steps"

        for answer in check(rules_of(found.built(variant, told)), question, hear):
            answers.append(answer)
            output.show(lambda answer=answer: _shown(subject, answer))  # type: ignore[misc]  # each its own
    _write(itf, answers)
    return _end(output, {"protocol": found.name, "variant": variant, "bounds": told}, answers)


def trace(
    output: Output,
    logs: Annotated[list[str], Argument(metavar="LOG...", help="JSON Lines, compressed or not; - for standard input.")],
    *,
    map: Annotated[str, Option("--map", metavar="FILE", help="A Python file that exports MAP.")],
    window: Annotated[
        str | None, Option(metavar="T", help="How far the clocks of two logs may be apart, such as 5ms.")
    ] = None,
    changes: Annotated[
        int, Option(min=0, metavar="N", help="Change them in N places, and say how much would be noticed.")
    ] = 0,
) -> Status:
    """Say whether a log is a run of a protocol.

    The map says what a line stands for, and what it shows. Several logs are those of one run, each from another program.
    """
    from ..checkers.traces.check import check
    from ..checkers.verdict import describe, word
    from ..reports.story import told

    found, window_ns = map_of(map), nanoseconds(window, "--window")
    with output.progress(f"following {', '.join(logs)}"), blamed(type(found), always=True):
        answer = check(
            found,
            list(dict.fromkeys(logs)),
            window_s=None if window_ns is None else window_ns / 1e9,
            changes=changes,
            seed=output.seed or 0,
        )
    output.show(lambda: told(", ".join(logs), describe(answer)))
    output.emit_json({"logs": logs, **describe(answer)})
    return status_of(word(answer))


def _shown(subject: str, answer: SpecAnswer) -> RenderableType:
    from ..checkers.verdict import describe
    from ..reports.story import told

    about = "" if answer.about == "invariants" else f": {answer.about}"
    return told(subject + about, describe(answer.verdict))


def _write(path: Path | None, answers: list[SpecAnswer]) -> None:
    """Write the first counter-example, if somebody wants it and there is one."""
    import json

    from ..histories.sinks import write_pieces

    run = next((answer.run for answer in answers if answer.run), None)
    if path is not None and run is not None:
        write_pieces([json.dumps(run, ensure_ascii=False, indent=1).encode(), b"\n"], path)


def _end(output: Output, about: dict[str, Any], answers: list[SpecAnswer]) -> Status:
    from ..checkers.verdict import describe, word, worst

    words = [word(answer.verdict) for answer in answers]
    verdicts = [{"about": answer.about, **describe(answer.verdict), "run": answer.run} for answer in answers]
    output.emit_json({**about, "verdict": worst(words), "verdicts": verdicts})
    return gravest(map(status_of, words))


for name, function in (("list", list_protocols), ("show", show), ("explore", explore), ("trace", trace)):
    spec.add_command(command(name, function))
