"""`upheld check`: checks recorded histories."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated, Any, Final

lazy from rich.console import RenderableType

from ..histories.errors import MalformedHistory, UpheldError, UsageError
from ..histories.sizes import parse_size
from ..platforms import shell
from ..usercode.ownership import display_path
from .accepting import note_unknown_accepts
from .interpreting import Interpreting
from .limits import input_limits
from .models import parse_model_option, report_model_errors
from .options import (
    STORE,
    ConditionOption,
    ConsistencyOption,
    ExcerptOption,
    ModelOption,
    StoreOption,
)
from .output import Output
from .output_files import require_replaceable
from .parameters import FilesArgument, Option
from .questions import ClaimOption, asks_other_question, collect_options
from .reading import Reading, suggest_parse_function
from .resolving import resolve_run
from .startup import start_quickly
from .status import Status
lazy from ..checkers.assess import assess
lazy from ..checkers.assessment import Assessment, Question, required_entries, with_required_consistency
lazy from ..checkers.dot import to_dot
lazy from ..checkers.verdict import Refuted, describe, most_severe_name
lazy from ..claims.deciding import decide_claims
lazy from ..harness.world import SavedRun
lazy from ..histories.event import Process
lazy from ..histories.history import History
lazy from ..histories.io.sinks import write_pieces
lazy from ..histories.loading.directories import find_histories, is_saved_run, jepsen_result
lazy from ..reports.coverage import render_coverage
lazy from ..reports.text import Passage, StyledLine, unwrapped
lazy from ..reports.verdicts import (
    refuted_variant_notes,
    render_also_violated,
    render_frontier,
    render_jepsen_result,
    render_levels,
    render_totals,
    render_verdict,
    render_verdict_briefly,
)
lazy from .claim_verdicts import describe_for_check, with_other_refutations
lazy from .following import follow_file
lazy from .rechecking import recheck


def check(
    output: Output,
    histories: Annotated[
        list[str], FilesArgument(metavar="HISTORY", help="Files, directories, saved runs, or - for standard input.")
    ],
    *,
    model: ModelOption = None,
    consistency: ConsistencyOption = None,
    condition: ConditionOption = None,
    claim: ClaimOption = None,
    reading: Reading,
    interpreting: Interpreting,
    steps: Annotated[int | None, Option(min=1, metavar="N", help="Stop a search after N steps.")] = None,
    memory: Annotated[str | None, Option(metavar="SIZE", help="Memory limit for a search, such as 4G.")] = None,
    timeout: Annotated[float | None, Option(unit="s", help="Time limit for each history, such as 90s.")] = None,
    excerpt: ExcerptOption = False,
    details: Annotated[
        bool, Option("--details", help="Show how the input was interpreted, and all consistency models.")
    ] = False,
    dot: Annotated[
        str | None, Option(metavar="FILE", help="Write the anomaly's cycle, or else all dependencies, as DOT.")
    ] = None,
    follow: Annotated[
        bool, Option("--follow", help="Keep checking as the file grows, until it is refuted or --timeout expires.")
    ] = False,
    join: Annotated[
        bool, Option("--join", help="Check all files as one history, ordered by time: clients with one clock.")
    ] = False,
    store: StoreOption = STORE,
) -> Status:
    """Check histories against a consistency model or a claim.

    Without --model and --consistency, upheld infers the model from the history's header or actions, checks
    linearizability, and names a weaker consistency model that is also violated. The exit status is then that of
    linearizability: 0 if upheld, 1 if refuted, 2 on invalid input and 3 if undecided. For transactions, it decides all
    isolation levels, and the exit status is that of strict serializability.

    A file of the corpus or of --histories names its claims, and so does a saved run (its name, its directory or
    `latest`). They are decided from the history and the nodes' notes. Only `upheld replay` can decide your own claim.
    """
    start_quickly()
    if any(re.match(r"(?i)(jdbc:)?(postgres(ql)?|mysql|mariadb|sqlite)(\+\w+)?://", name) for name in histories):
        raise UsageError("`upheld check` reads recorded histories; to test a database, run `upheld sql URL`")
    question = Question(
        keeps_partial=True,
        model=parse_model_option(model),
        consistency=consistency,
        condition=condition,
        steps_max=steps,
        memory_max=None if memory is None else parse_size(memory, "--memory"),
        timeout_s=timeout,
        assumed_initial=reading.assumes_initial,
        outside="anything" if excerpt else reading.outside,
        frontier=details or (output.json and (consistency is not None or model is None)),
        is_frontier_brief=consistency is not None and not details,
        weakest=output.json or not output.quiet,
        **interpreting.fields(),
    )
    shared = {"model": model, "consistency": consistency, "condition": condition, "excerpt": excerpt}
    given = collect_options(reading, interpreting, claim=claim, **shared)
    session = _Session(output, reading, question, given, store, details=details, dot=dot)
    if dot is not None and (follow or (len(histories) > 1 and not join) or not dot.endswith((".dot", ".gv"))):
        raise UsageError("--dot takes a file that ends in .dot or .gv, and needs a single history without --follow")
    if dot is not None:
        require_replaceable(dot, "graph", histories)
    if claim and (join or follow):
        raise UsageError("--claim needs the complete file of one run; omit --join and --follow")
    if join and follow:
        raise UsageError("--follow takes one file; omit --join")
    if join:
        session.check_joined(histories)
        return session.end()
    if follow:
        session.follow(histories)
        return session.end()
    with output.progress("checking") as line:
        for path, is_in_folder in session.paths(histories):
            line.text = f"checking {path} ({session.done + 1})"
            session.check(path, is_in_folder=is_in_folder)
    return session.end()


def _format_options(options: Mapping[str, Any]) -> Iterator[str]:
    """Yield the words of a command line that sets these options."""
    for name, given in options.items():
        flag = f"--{name.replace('_', '-')}"
        for value in filter(None, given if isinstance(given, list) else [given]):
            yield from (flag,) if value is True else (flag, value)


@dataclass
class _Session:
    """Checks histories one after another. An error in one history does not stop the others."""

    output: Output
    reading: Reading
    question: Final[Question]  # `dataclass` resolves the first name, which must not be lazy
    given: Mapping[str, Any]
    store: Path
    results: list[dict[str, Any]] = field(default_factory=list)
    errors: list[dict[str, Any]] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
    interrupted: bool = False
    subject: str = ""
    is_batch: bool = False
    details: bool = False
    dot: str | None = None
    clients: list[frozenset[Process]] = field(default_factory=list)
    """The clients of each file that was checked by itself, except for kept files and saved runs."""
    saved_verdicts: list[Mapping[str, Any]] = field(default_factory=list)
    """The verdicts that were saved with the runs, whose gaps `--accept` may name."""

    @property
    def done(self) -> int:
        """The number of histories processed so far."""
        return len(self.results) + len(self.errors)

    @property
    def is_overridden(self) -> bool:
        """Whether the options ask for another check than the one that a kept file or a saved run required."""
        return asks_other_question(self.given)

    def paths(self, names: Sequence[str]) -> Iterator[tuple[str, bool]]:
        """Yield the path of every history under these names and whether it was in a folder, until the user interrupts."""
        for name in names:
            try:
                resolved = resolve_run(name, self.store)
                paths = self._expand(resolved)
            except UpheldError as error:
                self.report_error(name, error)
                continue
            self.is_batch = self.is_batch or len(names) + len(paths) > 2
            if self.is_batch and self.dot is not None:
                raise UsageError(f"--dot needs a single history, but {name} has {len(paths)}")
            for path in paths:
                if self.interrupted:
                    return
                yield path, path != resolved

    def _expand(self, path: str) -> list[str]:
        """Return `path`, or every history below it if it is a directory, and record the files that were skipped."""
        if not Path(path).is_dir():
            return [path]
        skipped: list[Path] = []
        found = find_histories(path, input_limits(self.reading.limit), on_skip=skipped.append)
        if skipped:
            names = f"{skipped[0]} and {len(skipped) - 1:,} more" if skipped[1:] else skipped[0]
            self.output.print_note(f"skipped {names}: no history was recognized; pass a file's path to see why")
            self.skipped += map(str, skipped)
        return [*map(str, found)]

    def check_joined(self, names: Sequence[str]) -> None:
        """Check all files under these names as one history."""
        paths = [path for name in names for path in self._expand(name)]
        if runs := [run for path in paths if path not in names and (run := _run_of(Path(path)))]:
            raise UsageError(f"{display_path(runs[0].folder)} is a saved run, whose history is whole; omit --join")
        with self.output.progress(f"checking {len(paths)} files"):
            subject = " + ".join(names) if len(names) <= 3 else f"{names[0]} and {len(names) - 1} more"
            self.check(subject, is_in_folder=False, joined=paths)
        self.subject = ""

    def check(self, path: str, *, is_in_folder: bool, joined: list[str] | None = None) -> None:
        """Read and check one history, and record its verdicts before printing them. It may consist of `joined` files."""
        question = self.question
        if self.is_batch and not self.details and not self.output.json:
            question = replace(question, is_summary=True, weakest=False)
        try:
            run = _run_of(Path(path)) if is_in_folder else None
            with report_model_errors(self.question.model):
                history = self.reading.read(joined or path, self.question.actions)
                question = with_required_consistency(question, history.header)
                result: Assessment | list[dict[str, Any]] = self._decide_claims(history, run, question)
                if not result:
                    result = assess(history, question) if run is None else self._recheck(run, history)
            report = {**_to_json(result), "jepsen": None if joined else self._jepsen(path)}
        except UpheldError as error:
            self.report_error(path, error)
            return
        except KeyboardInterrupt:
            self.interrupted = True
            return
        self.interrupted = not isinstance(result, list) and result.interrupted
        self.subject = display_path(run.folder) if run and not self.is_overridden else path
        self.results.append({"path": path, **report})
        self.output.show(lambda: self._render(path, report))
        if run is None and history.kept is None:
            self.clients.append(history.clients)
            self._suggest_parsing(joined[0] if joined else path, report["verdicts"])
        if self.dot is not None:
            _write_dot(assess(history, self.question) if isinstance(result, list) else result, self.dot)

    def _decide_claims(self, history: History, run: SavedRun | None, question: Question) -> list[dict[str, Any]]:
        """Return the verdicts of the claims that `--claim` or the input names, or none if another check applies."""
        names = self.given.get("claim", ())
        if self.is_overridden and history.kept and not self.is_batch:
            self.output.print_note("these options check only the history; omit them to decide the file's claims")
        if self.is_overridden or not (names or run or history.kept):
            return []
        decisions = decide_claims(history, run, names, timeout_s=question.timeout_s)
        if run is not None and all(each.claim is None for each in decisions):
            if decisions and not self.is_batch:
                self.output.print_note(
                    "only `upheld replay` can decide your own claims or scripts; this checks the history"
                )
            return []
        verdicts = describe_for_check(decisions, run)
        return verdicts if run else with_other_refutations(verdicts, decisions, history, question)

    def _recheck(self, run: SavedRun, history: History) -> Assessment | list[dict[str, Any]]:
        if self.question.accept:
            self.saved_verdicts += run.verdicts()
        return recheck(run, history, self.question, is_overridden=self.is_overridden)

    def follow(self, paths: Sequence[str]) -> None:
        """Check one history while it is being written."""
        if len(paths) != 1:
            raise UsageError("--follow takes one file; run a separate command for each file")
        options = self.reading.options(self.question.actions)
        path = self.subject = resolve_run(paths[0], self.store)
        if Path(path).is_dir():
            raise UsageError(f"--follow takes a history file; to check the run or folder {paths[0]}, omit --follow")
        with self.output.progress(f"following {path}") as line, report_model_errors(self.question.model):
            verdict, self.interrupted = follow_file(path, options, self.question, line)
        report: dict[str, Any] = {**_to_json([describe(verdict)]), "jepsen": None}
        self.results.append({"path": path, **report})
        self.output.show(lambda: self._render(path, report))
        self._suggest_parsing(path, report["verdicts"])

    def _suggest_parsing(self, path: str, verdicts: Sequence[dict[str, Any]]) -> None:
        """Print a parse function for the file if a verdict is undecided and has unchecked fields."""
        entries = (
            entry for each in verdicts if each["verdict"] == "undecided" for entry in each["coverage"]["entries"]
        )
        if any((entry["kind"], entry["treatment"]) == ("field", "unchecked") for entry in entries):
            self._show_parse_function(path)

    def _show_parse_function(self, path: str) -> None:
        if not self.is_batch and (lines := suggest_parse_function(path, self.reading.options())):
            advice = "to say what the records mean, save this as parse.py, edit it, and pass --parse parse.py:"
            self.output.show(lambda: Passage(*map(unwrapped, (advice, "", *lines, ""))))

    def _render(self, path: str, report: dict[str, Any]) -> RenderableType:
        if self.is_batch and not self.details:
            return _render_briefly(path, report)
        return _render_fully(path, report, details=self.details)

    def _jepsen(self, path: str) -> dict[str, Any] | None:
        """Return Jepsen's own result, if its results file is next to the history."""
        try:
            result = jepsen_result(path, self.reading.options().limits)
        except UpheldError as error:
            self.output.print_error(str(error))
            return None
        return {"path": result.path, "entry": result.entry, "valid": result.valid} if result else None

    def report_error(self, path: str, error: UpheldError) -> None:
        """Report a history that is malformed or to which the requested check does not apply."""
        message = str(error) if error.path else f"{path}: {error}"
        self.errors.append({"path": path, "error": message})
        self.output.print_error(message)
        # An error without a field is in the syntax of a line, and one in `process` is in the pairing of events.
        if type(error) is MalformedHistory and (error.field not in {None, "process"} or error.line is None):
            self._show_parse_function(error.path or path)

    def end(self) -> Status:
        """Print the summary and return the exit status."""
        outcomes = [most_severe_name(each["verdict"] for each in required_entries(result)) for result in self.results]
        if outcomes or self.done != 1:
            self.output.show(lambda: render_totals(outcomes, len(self.errors), interrupted=self.interrupted))
        if self.is_batch and {"refuted", "undecided"} & set(outcomes):
            self.output.show(lambda: StyledLine(("for details, run `upheld check` on a single history", "")))
        elif outcomes == ["refuted"] and self.subject not in {"", "-"}:
            show_command = shell.join(["upheld", "show", self.subject, *_format_options(self.given)])
            self.output.show(lambda: unwrapped(f"to see the timeline, run `{show_command}`", "dim"))
        if _may_be_one_run(self.clients):
            self.output.show(
                lambda: StyledLine(("if these are the clients of one run, pass --join to check them together", ""))
            )
        self.output.control.stopped_by = "interrupt" if self.interrupted else None
        if self.results:
            checked = (verdict for result in self.results for verdict in result["verdicts"])
            verdicts = [*checked, *self.saved_verdicts]
            note_unknown_accepts(self.output, self.question.accept, verdicts, source="the input has")
        verdict = most_severe_name([*outcomes, *["undecided"] * len(self.errors)])
        result = {"verdict": verdict, "histories": self.results, "errors": self.errors}
        status = self.output.conclude(verdict, result | ({"skipped": self.skipped} if self.skipped else {}))
        return Status.USAGE_ERROR if self.errors else status


def _may_be_one_run(clients: Sequence[frozenset[Process]]) -> bool:
    """Return whether there are several files, and each has one client, or clients that no other file has."""
    total = sum(map(len, clients))
    return len(clients) > 1 and total in {len(clients), len(frozenset[Any]().union(*clients))}


def _run_of(history: Path) -> SavedRun | None:
    """Return the saved run that has this history, or None."""
    if history.name != "history.jsonl" or not is_saved_run(history.parent):
        return None
    run = SavedRun.open(history.parent)
    return run if run.plan_file.is_file() else None


def _to_json(result: Assessment | list[dict[str, Any]]) -> dict[str, Any]:
    if not isinstance(result, list):
        return result.to_json()
    return {"verdicts": [{**each, "implied_by": ""} for each in result], "frontier": None, "also_violated": None}


def _write_dot(assessment: Assessment, path: str) -> None:
    verdict = assessment.verdict
    write_pieces(
        [to_dot(verdict.anomaly if isinstance(verdict, Refuted) else assessment.dependency_graph()).encode()], path
    )


def _render_briefly(path: str, assessment: dict[str, Any]) -> RenderableType:
    """Render each verdict with only the first sentence of its explanation."""
    verdicts = required_entries(assessment)
    if any("claim" in each for each in verdicts):  # one line for each history
        outcome = most_severe_name(each["verdict"] for each in verdicts)
        verdicts = [next(each for each in verdicts if each["verdict"] == outcome)]
    return Passage(*(render_verdict_briefly(_name_subject(path, verdict), verdict) for verdict in verdicts))


def _name_subject(path: str, verdict: Mapping[str, Any]) -> str:
    return f"{path}, {verdict['claim']}" if "claim" in verdict else path


def _render_fully(path: str, assessment: dict[str, Any], *, details: bool) -> RenderableType:
    verdicts, frontier = required_entries(assessment), assessment["frontier"]
    requested = [verdict.get("consistency", "") for verdict in verdicts]
    frontier_lines = render_frontier(frontier, requested) if frontier else None
    shown = (_without_repetition(verdict, verdicts[:index], requested) for index, verdict in enumerate(verdicts))
    jepsen_lines = [render_jepsen_result(assessment["jepsen"], verdicts)] if assessment["jepsen"] else []
    are_levels = len(verdicts) > 2 and all(name.startswith("isolation.") for name in requested)
    return Passage(
        *(
            [render_levels(path, verdicts)]
            if are_levels
            else (render_verdict(_name_subject(path, each), {**each, "coverage": None}) for each in shown)
        ),
        *([render_also_violated(assessment["also_violated"])] if assessment["also_violated"] else []),
        *([frontier_lines] if frontier_lines else []),
        *jepsen_lines,
        render_coverage(_with_widest_coverage(verdicts), details=details, hint="see --details"),
    )


def _with_widest_coverage(verdicts: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Return the verdict whose coverage is shown. Verdicts on one history differ only in their checkers' entries."""
    return max(verdicts, key=lambda verdict: len(verdict["coverage"]["entries"]))


def _without_repetition(verdict: dict[str, Any], earlier: list[dict[str, Any]], requested: list[str]) -> dict[str, Any]:
    """Return the verdict without explanations that an earlier or implying verdict already shows."""
    if verdict["implied_by"] and verdict["implied_by"] in requested:
        return {**verdict, "anomaly": None, "notes": refuted_variant_notes(verdict)}
    anomaly = verdict["anomaly"]
    same = next((other.get("consistency", "") for other in earlier if anomaly and other["anomaly"] == anomaly), "")
    return {**verdict, "anomaly": {**anomaly, "story": [f"same anomaly as for {same}"]}} if same else verdict
