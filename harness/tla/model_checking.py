"""Model checking with TLC, with its result as a verdict."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from typing import Any, Final

from ...checkers.coverage import add_entries
from ...checkers.exploration.check import PropertyResult
from ...checkers.exploration.itf import to_itf
from ...checkers.exploration.result import DEADLOCK
from ...checkers.exploration.run import Behavior, format_run
from ...checkers.exploration.verdicts import CHECKER
from ...checkers.verdict import Anomaly, conclude
from ...histories.coverage import CoverageEntry
from ...histories.text import counted
from ...specs.formats.tla_values import StateParser, TlaSyntaxError, parse_call
from ...specs.formats.values import FrozenMap
from ...specs.protocols import SpecStep
from ...usercode.time_limits import TimeUp, time_limit
from .pluscal import find_stale_translations
from .tlc import STOPPED, WARNING, TlaModel, TlcOutput, run_tlc

# From `EC.java` in TLC.
VIOLATIONS: Final = {
    2107: "invariant",
    2110: "invariant",
    2108: "property",
    2112: "property",
    2116: "liveness",
    2114: DEADLOCK,
    2132: "assertion",
    2404: "postcondition",
}
IN_INITIAL_STATE: Final = (2107, 2108)
STATE, STUTTERING, BACK_TO_STATE = 2217, 2218, 2122
INITIAL_STATES: Final = (2190, 2191, 2207, 2208)
DEPTH, ACTION_COVERAGE = 2194, 2772
CHECKS_LIVENESS, SYMMETRY_WITH_LIVENESS = 2212, 2279

CONSTRAINED: Final = "constraint"
"""The name under which liveness within a constraint is accepted."""

_ACTION: Final = re.compile(r"<(.*?) ?line \d+, col \d+ to line", re.DOTALL)


def check_with_tlc(
    model: TlaModel,
    *,
    deadlock: bool | None = None,
    jobs: int = 1,
    states_max: int | None = None,
    timeout_s: float | None = None,
    counts_actions: bool = False,
    accept: Collection[str] = (),
    on_progress: Callable[[int], None] = lambda _: None,
) -> PropertyResult:
    """Check everything that the model's configuration lists.

    Args:
        model: The model.
        deadlock: Whether a deadlock refutes. By default it does, as in TLC, unless the configuration turns that off.
        jobs: The number of TLC's workers.
        states_max: The number of states beyond which TLC is stopped when it next reports its progress.
        timeout_s: The time after which it is stopped.
        counts_actions: Whether to name the actions that were never enabled, which slows TLC down.
        accept: The names of the unchecked coverage entries that the user accepts.
        on_progress: Receives the number of states so far.

    Raises:
        UsageError: TLC is not installed, or the model has an error other than a violated property.
    """
    configuration, output, cut_short = model.configuration, TlcOutput(), ""
    if deadlock is None:
        deadlock = configuration.text_of("CHECK_DEADLOCK") != "FALSE"
    # Old versions refuse CHECK_DEADLOCK, and an ALIAS would replace the variables of the counterexample.
    model = replace(model, configuration=configuration.without("CHECK_DEADLOCK", "ALIAS"))
    options = ["-workers", str(jobs), *["-deadlock"] * (not deadlock), *["-coverage", "9999"] * counts_actions]

    def should_stop() -> bool:
        nonlocal cut_short
        on_progress(output.states)
        if states_max is not None and output.states > states_max and not (output.errors or output.is_complete):
            cut_short = f"there are more than {states_max:,} states; raise --states, or lower the constants"
        return bool(cut_short or output.texts(SYMMETRY_WITH_LIVENESS))

    try:
        with time_limit(timeout_s):
            run_tlc(model, options, output, should_stop)
            if output.texts(SYMMETRY_WITH_LIVENESS):  # TLC could then miss a violation, or report a false one
                model = replace(model, configuration=model.configuration.without("SYMMETRY"))
                output, cut_short = TlcOutput(), ""
                run_tlc(model, options, output, should_stop)
    except TimeUp:
        cut_short = f"the time limit of {timeout_s:g} s was reached; raise --timeout, or lower the constants"
    anomaly, run = _violation(output)
    cut_short = cut_short or STOPPED * output.was_stopped
    if not (anomaly or cut_short or output.is_complete):
        raise output.failure(model)
    is_complete = not (anomaly or cut_short)
    evidence = {"states": output.states, "generated": output.generated}
    if depth := re.search(r"\d+", "".join(output.texts(DEPTH))):
        evidence["depth"] = int(depth[0])
    verdict = conclude(
        anomaly,
        undecided_reason=cut_short,
        vacuous=_vacuous_reason(model, output, checks_deadlock=deadlock),
        checker=CHECKER,
        method=f"visiting {'all ' * is_complete}{counted(output.states, 'state')} with TLC",
        evidence=evidence,
        notes=tuple(_notes(model, output, is_complete=is_complete, checks_deadlock=deadlock)),
    )
    entries = list(find_stale_translations(model, output))
    if is_complete:
        entries += _constrained_liveness(model, output)
    verdict = add_entries(verdict, entries, accept=accept)
    return PropertyResult(about="configuration", verdict=verdict, run=run)


def _violation(output: TlcOutput) -> tuple[Anomaly | None, dict[str, Any] | None]:
    """Return the violation that TLC reported with its counterexample in ITF, or None for each."""
    error = next((each for each in output.errors if each.code in VIOLATIONS), None)
    if error is None:
        return None, None
    head, states = error.text.splitlines(), output.texts(STATE)
    if error.code in IN_INITIAL_STATE:
        head, states = head[:1], [error.text]
    back_to = next((int(text.partition(":")[0]) - 1 for text in output.texts(BACK_TO_STATE)), None)
    ending = [] if back_to is None else [f"      and back to the state after step {back_to}, forever"]
    if output.texts(STUTTERING):
        back_to, ending = len(states) - 1, ["      and no further step, which fairness allows"]
    try:
        run = _behavior(states) if states else None
    except TlaSyntaxError:  # such as a set that is printed as a formula
        run = None
    as_printed = [line for text in states for line in text.splitlines()]
    lines = format_run(run, show_initial=True, first_index=1) if run else as_printed
    anomaly = Anomaly(kind=VIOLATIONS[error.code], explanation=(*head, *lines, *ending))
    return anomaly, to_itf(run, about=head[0], back_to=back_to) if run else None


def _behavior(states: list[str]) -> Behavior:
    """Parse states that are each printed below a line with the action that led to it."""
    parser, parts = StateParser(), [text.partition("\n") for text in states]
    labels = [_ACTION.search(heading) for heading, _, _ in parts[1:]]
    return Behavior(
        tuple(FrozenMap(parser.parse(variables)) for _, _, variables in parts),
        tuple(SpecStep(*parse_call(label[1] if label and label[1] else "Action")) for label in labels),
    )


def _constraints(model: TlaModel) -> str:
    return ", ".join(" ".join(map(model.configuration.text_of, ("CONSTRAINT", "ACTION_CONSTRAINT"))).split())


def _constrained_liveness(model: TlaModel, output: TlcOutput) -> Iterator[CoverageEntry]:
    if output.texts(CHECKS_LIVENESS) and (constraints := _constraints(model)):
        reason = f"TLC does not check liveness on the runs that leave {constraints}, which may be all of them"
        remedy = "bound the model in its actions instead"
        yield CoverageEntry(kind="state", name=CONSTRAINED, treatment="unchecked", reason=reason, remedy=remedy)


def _vacuous_reason(model: TlaModel, output: TlcOutput, *, checks_deadlock: bool) -> str:
    configuration = model.configuration
    if not (checks_deadlock or any(map(configuration.text_of, ("INVARIANT", "PROPERTY", "POSTCONDITION")))):
        return f"{configuration.path} lists no INVARIANT and no PROPERTY; add one, or pass --deadlock"
    if not output.states:
        return "the model has no state"
    counts = re.search(r"(\d+) (?:distinct )?states? generated", "".join(output.texts(*INITIAL_STATES)))
    return "no action is enabled in an initial state" if counts and output.generated <= int(counts[1]) else ""


def _notes(model: TlaModel, output: TlcOutput, *, is_complete: bool, checks_deadlock: bool) -> Iterator[str]:
    yield from dict.fromkeys(
        f"TLC warns: {' '.join(each.text.split())}" for each in output.messages if each.severity == WARNING
    )
    if not is_complete:
        return
    text_of = model.configuration.text_of
    checked = " ".join(map(text_of, ("INVARIANT", "PROPERTY", "POSTCONDITION"))).split()
    if checked := [*checked, *["absence of deadlock"] * checks_deadlock]:
        yield f"checked: {', '.join(checked)}"
    if constraints := _constraints(model):
        yield f"only within {constraints}"
    if reductions := [f"{keyword} {text_of(keyword)}" for keyword in ("SYMMETRY", "VIEW") if text_of(keyword)]:
        yield f"states were merged by {' and '.join(reductions)}; TLC does not check that this is sound"
    coverage = [(found[1], text) for text in output.texts(ACTION_COVERAGE) if (found := _ACTION.search(text))]
    enabled = {action for action, text in coverage if not text.endswith(":0")}
    if unused := sorted({action for action, _ in coverage} - enabled):
        yield f"never enabled: {', '.join(unused)}"
