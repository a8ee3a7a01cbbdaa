"""`upheld check`: verdicts for recorded histories."""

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
        str | None, Option(metavar="strict|durable|local|set", help="A variant of linearizability.")
    ] = None,
    reading: Reading,
    steps: Annotated[int | None, Option(min=1, metavar="N", help="Steps of a search, at most.")] = None,
    memory: Annotated[str | None, Option(metavar="4G", help="Memory of a search, at most.")] = None,
    timeout: Annotated[str | None, Option(metavar="S", help="Wall time for each history, at most.")] = None,
    excerpt: ExcerptOption = False,
    follow: Annotated[
        bool, Option("--follow", help="Read on as the file grows, until it is refuted or --timeout is over.")
    ] = False,
) -> Status:
    """Judge recorded histories.

    With neither --model nor --consistency it says what it can tell, from the header of a history or from its actions:
    whether it is linearizable, and which consistency models it refutes and upholds. The exit status is about the former.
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
    """Many histories, judged one after the other; what one of them lacks is no reason to leave the others."""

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
        """How many have been looked at."""
        return len(self.judged) + len(self.errors)

    def paths(self, names: Sequence[str]) -> Iterator[str]:
        """Every history that these names mean, until somebody interrupts."""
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
        """Read, judge, keep the verdicts, and only then show them."""
        from ..checkers.assess import assess

        try:
            with blamed(self.question.model):
                answer = assess(self.reading.read(path), self.question)
            told = {**answer.told(), "jepsen": self._jepsen(path)}
        except UpheldError as error:
            self.refuse(path, error)
            return
        except KeyboardInterrupt:
            self.interrupted = True
            return
        self.interrupted = answer.interrupted
        self.judged.append({"path": path, **told})
        self.output.show(lambda: _brief(path, told) if self.many else _story(path, told))

    def follow(self, paths: Sequence[str]) -> None:
        """Judge one history while it is written."""
        from ..checkers.verdict import describe
        from .following import followed

        if len(paths) != 1:
            raise UsageError("--follow reads one file; start a command for each")
        with self.output.progress(f"following {paths[0]}") as line, blamed(self.question.model):
            verdict, self.interrupted = followed(paths[0], self.reading.options(), self.question, line)
        told = {"verdicts": [{**describe(verdict), "implied_by": ""}], "frontier": None, "jepsen": None}
        self.judged.append({"path": paths[0], **told})
        self.output.show(lambda: _story(paths[0], told))

    def _jepsen(self, path: str) -> dict[str, Any] | None:
        """What Jepsen's own checker said, where its results lie beside the history."""
        from ..histories.folders import jepsen_result

        try:
            result = jepsen_result(path)
        except UpheldError as error:
            self.output.complain(str(error))
            return None
        return {"path": result.path, "entry": result.entry, "valid": result.valid} if result else None

    def refuse(self, path: str, error: UpheldError) -> None:
        """This one is no history, or the question makes no sense for it."""
        message = str(error) if path in str(error) else f"{path}: {error}"
        self.errors.append({"path": path, "error": message})
        self.output.complain(message)

    def end(self) -> Status:
        """Say what came of all of them."""
        from ..checkers.verdict import worst
        from ..reports.story import conclusion
        from ..reports.words import StyledLine, whole

        words = [worst(verdict["verdict"] for verdict in judged["verdicts"]) for judged in self.judged]
        if words or self.done != 1:
            self.output.show(lambda: conclusion(words, len(self.errors), interrupted=self.interrupted))
        if self.many and {"refuted", "undecided"} & set(words):
            self.output.show(lambda: StyledLine(("`upheld check` with one of them tells more", "")))
        elif words == ["refuted"] and self.judged[0]["path"] != "-":
            drawn = shlex.join(["upheld", "show", self.judged[0]["path"], *self.own_model])
            self.output.show(lambda: whole(f"see more: `{drawn}` draws it", "dim"))
        self.output.emit_json({"verdict": worst(words), "histories": self.judged, "errors": self.errors})
        statuses = [status_of(word) for word in words]
        statuses += [Status.MISUSE] if self.errors else []
        statuses += [Status.INTERRUPTED] if self.interrupted else []
        return gravest(statuses)


def _brief(path: str, answer: dict[str, Any]) -> RenderableType:
    """Of one history among many: the verdicts, each with the first sentence about it."""
    from ..reports.story import told_briefly
    from ..reports.words import Passage

    return Passage(*(told_briefly(path, verdict) for verdict in answer["verdicts"]))


def _story(path: str, answer: dict[str, Any]) -> RenderableType:
    from ..reports.story import jepsen_said, standing, told
    from ..reports.words import Passage

    verdicts, frontier = answer["verdicts"], answer["frontier"]
    asked = [verdict.get("consistency", "") for verdict in verdicts]
    beyond = standing(frontier, asked) if frontier else None
    shown = (_shown(verdict, verdicts[:place], asked) for place, verdict in enumerate(verdicts))
    beside = [jepsen_said(answer["jepsen"])] if answer["jepsen"] else []
    return Passage(*(told(path, verdict) for verdict in shown), *([beyond] if beyond else []), *beside)


def _shown(verdict: dict[str, Any], before: list[dict[str, Any]], asked: list[str]) -> dict[str, Any]:
    """Without what the verdict that it follows from says beside it, and without a story that was told before."""
    if verdict["implied_by"] and verdict["implied_by"] in asked:
        return {**verdict, "anomaly": None, "notes": []}
    anomaly = verdict["anomaly"]
    same = next((other.get("consistency", "") for other in before if anomaly and other["anomaly"] == anomaly), "")
    return {**verdict, "anomaly": {**anomaly, "story": [f"the anomaly is that of {same}"]}} if same else verdict
