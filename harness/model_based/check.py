"""The entry point of model-based testing, for the command, the pytest fixture and programs."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...checkers.verdict import Refuted, Verdict, finding_fields
from ...histories.errors import UpheldError, UsageError
from ...platforms import shell
from ...usercode.blame import as_usage_error, is_stop, locate
from ...usercode.loading import load_object
from ...usercode.naming import source_of
from ...usercode.ownership import display_path
from ...usercode.stopping import RunControl, controlling
from ..stopped_runs import stopped_verdict
from ..tla.tlc import TlaModel
from .drivers.driver import STEP_TIMEOUT_S, Driver
from .drivers.implementation import Implementation
from .drivers.loading import load_driver
from .engine.run import Options, Progress, Result, run_behaviors
from .sources.labels import LabelOptions
from .specifications import SourceKind, kind_of, load_files, load_python, load_tla
from .world import ModelBasedWorld, SpecTestResult

__all__ = ["check_implementation"]


def check_implementation(
    specification: Any,
    driver: Callable[..., Any] | str | Path | None = None,
    *,
    command: Sequence[str | Path] | str = (),
    bounds: Mapping[str, int] | None = None,
    mutant: str = "",
    config: Path | str | None = None,
    action_variable: str | None = None,
    arguments_variable: str | None = None,
    labels: Callable[..., Any] | str | None = None,
    paths: str | None = None,
    behaviors: int | None = None,
    steps: int | None = None,
    seed: int | None = None,
    states: int | None = None,
    timeout_s: float | None = None,
    step_timeout_s: float = STEP_TIMEOUT_S,
    ignore: Collection[str] | str = (),
    accept: Collection[str] | str = (),
    folder: Path | str = ".",
    store: Path | str | None = None,
    on_progress: Callable[[Progress], None] | None = None,
    control: RunControl | None = None,
) -> SpecTestResult:
    """Play the behaviors of a specification against an implementation, and compare their states after each step.

    Args:
        specification: A `Specification`, a protocol class or object, or the name of a built-in protocol or Python file.
            Or the path of a TLA+ module, a TLC graph, an ITF trace or a directory of traces, or a list of traces.
        driver: The class of a Python driver, a function that creates one, or `file.py[:Name]`.
        command: The command of a driver that speaks JSON lines, instead of `driver`.
        bounds: The bounds of a Python specification, or the numeric constants of a TLA+ one, that are to differ.
        mutant: The mutant of a Python specification to apply.
        config: The TLC configuration of a TLA+ module. Default: the `.cfg` file with its name.
        action_variable: For traces and graphs, the variable that records the last action.
        arguments_variable: For traces and graphs, the variable that records its arguments.
        labels: For traces and graphs, a function of (action, before, after) that returns the arguments, or its name.
        paths: `cover` (the default) for paths that cover every transition, or `random`.
        behaviors: The number of random behaviors.
        steps: The greatest number of steps in a random behavior.
        seed: The seed of the random behaviors.
        states: The greatest number of states that `cover` enumerates.
        timeout_s: The time limit of the test.
        step_timeout_s: The time limit of each step.
        ignore: The variables, or parts of them such as `nodes.*.log`, that the driver need not report.
        accept: The names of other unchecked coverage entries to accept.
        folder: The directory to which file names are relative, and in which the command runs.
        store: The directory in which to save a failure. If None, nothing is saved.
        on_progress: Is called several times a second.
        control: Receives the announcement of a failure. An interrupt or its time limit then ends the test with the
            result so far. Without it, `KeyboardInterrupt` is raised, after a failure has been saved.

    Raises:
        UsageError: There is a mistake in the specification or the driver, or an argument has no effect.
        MalformedHistory: A trace or a graph cannot be read.

    Behaviors:
        Each path of the cover takes a shortest route to an unplayed step, and then takes unplayed steps nearby. A step
        that leaves the state unchanged is a transition too. A random step chooses an enabled action and then its
        arguments, and every second behavior favors some actions throughout, which reaches states such as a full queue.
        If a step has several outcomes, all states that agree with the reports are followed, and only steps that are
        enabled in all of them are generated. A recorded trace ends early if the implementation takes an outcome that
        another trace has. A state that is not a record is one variable, `state`. Symmetry is not used. The verdict
        counts the behaviors, steps, states and transitions. Random behaviors have no totals, because the states are not
        enumerated.

    Gaps that make the verdict undecided unless accepted:
        - The name of an action that was never played. One that is enabled in no state of the cover is only a note.
        - The name of a public method of the driver that nothing uses, with traces or if it resembles an action that
          `step` takes. Otherwise it is a note.
        - The name of a variable with an `#unserializable` value in a trace. The driver must not report it.
        - `unplayed` and `inconclusive`: steps that could not be played, or a recorded step that failed, where the
          reports do not identify the state.
        - `untaken`: more transitions were untaken than taken, in a graph whose edges lack arguments. Otherwise this is
          a note, as are the `missed` steps of a state to which the implementation did not return.
        - `final`: all states of a TLC graph without successors lie at its two greatest depths, and their order or the
          other edges suggest that TLC was cut off. A deepest state without a successor is otherwise a note.
        - `unchanged`: no step changed what the driver reports.
        - `background`: a background task or thread failed.
        - `exit`: the driver's process exited with an error after a behavior.

        A test that played no step or compared no variable is always undecided, and so is a failure that does not recur
        in 20 replays: the driver is then nondeterministic, or state survives between behaviors.

    Shrinking:
        Every candidate is a behavior of the specification and is played from the start, so the result may be another
        failure than the first. Steps are deleted, replaced and changed at random, and earlier arguments, a shortest
        path to the failing step and other shortcuts are tried. Shorter behaviors are searched in breadth-first order.
        Then all shorter behaviors are played if they fit in the budget, which the note "no shorter behavior fails"
        reports. Otherwise the note gives the length up to which all behaviors pass. Shrinking stops after about a
        million steps (far fewer in a small graph), 60 seconds, the time limit or an interrupt; only the last three can
        make the result differ between runs. A failure that recurs only sometimes is refuted, with a note. If steps that
        passed earlier now fail too, state survives between behaviors, and the verdict is undecided. A failure can be
        saved if the driver is a command, or has a name at the top level of a module.

    Drivers:
        A missing method, a wrong signature, a step that returns a generator and output of a process that is no answer
        are usage errors. The first two are reported before the first step. An async function that creates the driver
        runs in the behavior's event loop. A process has three times the step timeout for its first answer, and the step
        timeout to exit; its process group is then killed. If it says that it ran out of memory, the test ends without a
        verdict.

    docs/reference/spec-test.md describes the values and initial states that a driver gets from traces and graphs.
    """
    folder = Path(folder).absolute()
    words = _words(command, folder)
    if (driver is None) is (not words):
        raise UsageError(
            "pass a Python driver or a command, not both"
            if words
            else "pass a driver: a Python class as in `--driver driver.py`, or a command as in `-- ./driver`"
        )
    given = list(specification) if isinstance(specification, list | tuple) else [specification]
    kind = kind_of(given, folder)
    generation = {"paths": paths, "behaviors": behaviors, "steps": steps, "seed": seed, "states_max": states}
    chosen: dict[str, Any] = {name: value for name, value in generation.items() if value is not None}
    options = Options(**chosen, ignore=_names(ignore), accept=_names(accept))
    _refuse_unused(
        kind,
        options.paths,
        {
            **generation,
            "bounds": bounds or None,
            "mutant": mutant or None,
            "config": config,
            "action_variable": action_variable,
            "arguments_variable": arguments_variable,
            "labels": labels,
        },
    )
    try:
        if kind == "a Python specification":
            loaded = load_python(given[0], folder, mutant, bounds or {})
        else:
            function = load_object(labels, folder, default="labels") if isinstance(labels, str) else labels
            label_options = LabelOptions(
                action_variable=action_variable, arguments_variable=arguments_variable, function=function
            )
            if kind == "a TLA+ specification":
                path = Path(display_path(folder / given[0]))
                model = TlaModel.load(path, Path(display_path(folder / config)) if config else None, bounds)
                loaded = load_tla(model, label_options, states)
            else:
                loaded = load_files(kind, given, folder, label_options)
        factory, name = (
            load_driver(str(driver), folder)
            if isinstance(driver, str | Path)
            else (driver, "" if words else source_of(driver))
        )
        target = Driver(
            factory=factory,
            source=name,
            command=words,
            folder=folder,
            interface=loaded.interface,
            step_timeout_s=step_timeout_s,
            accept=_names(accept),
        )
        with controlling(control, timeout_s) as active:
            result = _play(
                target, lambda each: run_behaviors(loaded.source, each, options, on_progress, active), active
            )
            outcome = SpecTestResult(
                specification=loaded.title, driver=target, verdict=result.verdict, counterexample=result.counterexample
            )
            return outcome if store is None or not result.counterexample else _save(outcome, Path(store), loaded.name)
    except Exception as error:
        if isinstance(error, UpheldError) or is_stop(error) or not locate(error):
            raise
        raise as_usage_error(error, "the specification") from error


def _words(command: Sequence[str | Path] | str, folder: Path) -> tuple[str, ...]:
    """Return the words of a command, which may be quoted as a whole."""
    words = tuple(map(str, [command] if isinstance(command, str | Path) else command))
    if len(words) != 1 or os.path.isfile(folder / words[0]):  # noqa: PTH113  # accepts names of any length
        return words
    try:
        return tuple(shell.split(words[0]))
    except ValueError as error:
        raise UsageError(f"the command {words[0]!r} cannot be split into words: {error}") from error


def _names(given: Collection[str] | str) -> tuple[str, ...]:
    return (given,) if isinstance(given, str) else tuple(given)


def _refuse_unused(kind: SourceKind, paths: str, given: Mapping[str, Any]) -> None:
    """Raise `UsageError` if one of the `given` options that is not None would have no effect."""
    is_python, is_tla, is_random = kind == "a Python specification", kind == "a TLA+ specification", paths == "random"
    rules = (
        (("mutant", *["bounds"] * (not is_tla)), not is_python, f"on {kind}; it is for a Python specification"),
        (("config",), not is_tla, f"on {kind}; it is for a .tla file"),
        (("action_variable", "arguments_variable", "labels"), is_python, f"on {kind}, whose actions have names"),
        (
            ("paths", "behaviors", "steps", "seed", "states_max"),
            kind == "ITF traces",
            f"on {kind}, which are played as they are",
        ),
        (("behaviors", "steps", "seed"), not is_random, "on paths that cover every transition; add --paths random"),
        (("states_max",), is_random and not is_tla, "on random paths"),
    )
    for names, is_unused, reason in rules:
        for name in names:
            if is_unused and given[name] is not None:
                option = "runs or --behaviors" if name == "behaviors" else name.removesuffix("_max").replace("_", "-")
                raise UsageError(f"--{option} has no effect {reason}")


def _play(driver: Driver, run: Callable[[Implementation], Result], control: RunControl) -> Result:
    """Run the test. A mismatch of a process is played once more in a new process, for its standard error."""
    results: list[Result] = []

    def play(connection: Implementation) -> Verdict:
        results.append(run(connection))
        if control.stopped_by == "interrupt":
            connection.close()  # a process may be in the middle of a step, so do not wait for its exit status
        return results[0].verdict

    verdict, counterexample = None, None
    with control.stoppable(enforces_limit=False):
        verdict, counterexample = driver.run(play), results[0].counterexample
    with control.stoppable(enforces_limit=False):
        is_mismatch = isinstance(verdict, Refuted) and verdict.anomaly.kind == "mismatch"
        if driver.command and counterexample and is_mismatch and not control.stopped_by:
            again = ModelBasedWorld(driver).run(counterexample)
            if isinstance(again, Refuted):
                verdict = Refuted(again.anomaly, **finding_fields(verdict))
            else:
                note = "the behavior did not fail in a new process; does the driver keep state after a `start` request?"
                verdict = replace(verdict, notes=(*verdict.notes, note))
    if not results:
        raise KeyboardInterrupt
    return Result(
        stopped_verdict(results[0].verdict, control) if verdict is None else verdict, results[0].counterexample
    )


def _save(result: SpecTestResult, store: Path, name: str) -> SpecTestResult:
    """Return the result with the folder of its saved run, or with a note that says why there is none."""
    reason = "the driver has no name at the top level of a module"
    if result.driver.command or result.driver.source:
        try:
            return replace(result, folder=ModelBasedWorld.save(result, store, name))
        except (UpheldError, OSError) as error:
            reason = str(error)
    notes = (*result.verdict.notes, f"the failure was not saved for a replay: {reason}")
    return replace(result, verdict=replace(result.verdict, notes=notes))
