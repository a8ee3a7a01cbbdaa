"""`upheld check`: checks recorded histories."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated, Any

from ..histories.errors import UpheldError, UsageError
from .models import blamed, known_model
from .options import (
    ConsistencyOption,
    ExcerptOption,
    ModelOption,
    seconds,
    size,
)
from .output import Output
from .parameters import Argument, Option
from .reading import Reading, files
from .starting import start_quickly
from .status import Status, gravest, status_of

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ..checkers.assessment import Question


def check(
    output: Output,
    histories: Annotated[list[str], Argument(metavar="HISTORY", help="Files, directories, or - for standard input.")],
    *,
    model: ModelOption = None,
    consistency: ConsistencyOption = None,
    condition: Annotated[
        str | None, Option(metavar="strict|durable|local|set", help="Check this variant of linearizability.")
    ] = None,
    reading: Reading,
    steps: Annotated[int | None, Option(min=1, metavar="N", help="Stop a search after N steps.")] = None,
    memory: Annotated[str | None, Option(metavar="SIZE", help="Memory limit for a search, such as 4G.")] = None,
    timeout: Annotated[str | None, Option(metavar="DURATION", help="Time limit for each history, such as 90s.")] = None,
    excerpt: ExcerptOption = False,
    follow: Annotated[
        bool, Option("--follow", help="Keep checking as the file grows, until it is refuted or --timeout expires.")
    ] = False,
) -> Status:
    """Check histories for linearizability or another consistency model.

    Without --model and --consistency, upheld infers the model from the history's header or actions, checks
    linearizability, and lists the consistency models that are violated and satisfied. The exit status is then that of
    linearizability: 0 if upheld, 1 if refuted, 2 on invalid input and 3 if undecided.
    """
    start_quickly()
    from ..checkers.assessment import Question

    question = Question(
        model=known_model(model),
        consistency=consistency,
        condition=condition,
        steps_max=steps,
        memory_max=None if memory is None else size(memory, "--memory"),
        timeout_s=seconds(timeout, "--timeout"),
        assumed_initial=reading.assumes_initial,
        outside="anything" if excerpt else reading.outside,
        frontier=consistency is not None or model is None,
    )
    session = _Session(output, reading, question, ["--model", model] if model and ":" in model else [])
    if follow:
        session.follow(histories)
        return session.end()
    with output.progress("checking") as line:
        for path in session.paths(histories):
            line.told = f"checking {path} ({session.done + 1})"
            session.judge(path)
    return session.end()


@dataclass
class _Session:
    """Checks histories one after another. An error in one history does not stop the others."""

    output: Output
    reading: Reading
    question: Question
    own_model: Sequence[str]
    judged: list[dict[str, Any]] = field(default_factory=list)
    errors: list[dict[str, Any]] = field(default_factory=list)
    interrupted: bool = False
    many: bool = False

    @property
    def done(self) -> int:
        """The number of histories processed so far."""
        return len(self.judged) + len(self.errors)

    def paths(self, names: Sequence[str]) -> Iterator[str]:
        """Yield the path of every history under these names, until the user interrupts."""
        for name in names:
            try:
                found = files(name)
            except UpheldError as error:
                self.refuse(name, error)
                continue
            self.many = self.many or len(names) + len(found) > 2
            for path in found:
                if self.interrupted:
                    return
                yield path

    def judge(self, path: str) -> None:
        """Read and check one history, and record its verdicts before printing them."""
        from ..checkers.assess import assess

        try:
            with blamed(self.question.model):
                assessment = assess(self.reading.read(path), self.question)
            report = {**assessment.told(), "jepsen": self._jepsen(path)}
        except UpheldError as error:
            self.refuse(path, error)
            return
        except KeyboardInterrupt:
            self.interrupted = True
            return
        self.interrupted = assessment.interrupted
        self.judged.append({"path": path, **report})
        self.output.show(lambda: _brief(path, report) if self.many else _story(path, report))

    def follow(self, paths: Sequence[str]) -> None:
        """Check one history while it is being written."""
        from ..checkers.verdict import describe
        from .following import followed

        if len(paths) != 1:
            raise UsageError("--follow takes one file; run a separate command for each file")
        with self.output.progress(f"following {paths[0]}") as line, blamed(self.question.model):
            verdict, self.interrupted = followed(paths[0], self.reading.options(), self.question, line)
        report = {"verdicts": [{**describe(verdict), "implied_by": ""}], "frontier": None, "jepsen": None}
        self.judged.append({"path": paths[0], **report})
        self.output.show(lambda: _story(paths[0], report))

    def _jepsen(self, path: str) -> dict[str, Any] | None:
        """Return Jepsen's own result, if its results file is next to the history."""
        from ..histories.folders import jepsen_result

        try:
            result = jepsen_result(path)
        except UpheldError as error:
            self.output.complain(str(error))
            return None
        return {"path": result.path, "entry": result.entry, "valid": result.valid} if result else None

    def refuse(self, path: str, error: UpheldError) -> None:
        """Report a history that is malformed or to which the requested check does not apply."""
        message = str(error) if path in str(error) else f"{path}: {error}"
        self.errors.append({"path": path, "error": message})
        self.output.complain(message)

    def end(self) -> Status:
        """Print the summary and return the exit status."""
        from ..checkers.verdict import worst
        from ..reports.story import conclusion
        from ..reports.words import StyledLine, whole

        words = [worst(verdict["verdict"] for verdict in result["verdicts"]) for result in self.judged]
        if words or self.done != 1:
            self.output.show(lambda: conclusion(words, len(self.errors), interrupted=self.interrupted))
        if self.many and {"refuted", "undecided"} & set(words):
            self.output.show(lambda: StyledLine(("for details, run `upheld check` on a single history", "")))
        elif words == ["refuted"] and self.judged[0]["path"] != "-":
            show_command = shlex.join(["upheld", "show", self.judged[0]["path"], *self.own_model])
            self.output.show(lambda: whole(f"to see the timeline, run `{show_command}`", "dim"))
        self.output.emit_json({"verdict": worst(words), "histories": self.judged, "errors": self.errors})
        statuses = [status_of(word) for word in words]
        statuses += [Status.MISUSE] if self.errors else []
        statuses += [Status.INTERRUPTED] if self.interrupted else []
        return gravest(statuses)


def _brief(path: str, assessment: dict[str, Any]) -> RenderableType:
    """Render each verdict with only the first sentence of its explanation."""
    from ..reports.story import told_briefly
    from ..reports.words import Passage

    return Passage(*(told_briefly(path, verdict) for verdict in assessment["verdicts"]))


def _story(path: str, assessment: dict[str, Any]) -> RenderableType:
    from ..reports.story import jepsen_said, standing, told
    from ..reports.words import Passage

    verdicts, frontier = assessment["verdicts"], assessment["frontier"]
    asked = [verdict.get("consistency", "") for verdict in verdicts]
    beyond = standing(frontier, asked) if frontier else None
    shown = (_shown(verdict, verdicts[:place], asked) for place, verdict in enumerate(verdicts))
    jepsen_lines = [jepsen_said(assessment["jepsen"])] if assessment["jepsen"] else []
    return Passage(*(told(path, verdict) for verdict in shown), *([beyond] if beyond else []), *jepsen_lines)


def _shown(verdict: dict[str, Any], before: list[dict[str, Any]], asked: list[str]) -> dict[str, Any]:
    """Return the verdict without explanations that an earlier or implying verdict already shows."""
    if verdict["implied_by"] and verdict["implied_by"] in asked:
        return {**verdict, "anomaly": None, "notes": []}
    anomaly = verdict["anomaly"]
    same = next((other.get("consistency", "") for other in before if anomaly and other["anomaly"] == anomaly), "")
    return {**verdict, "anomaly": {**anomaly, "story": [f"same anomaly as for {same}"]}} if same else verdict
