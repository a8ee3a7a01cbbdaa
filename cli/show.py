"""`upheld show`: a run or a history as a timeline, with the operations of its anomaly marked."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

from ..histories.errors import UsageError
from .models import blamed, known_model
from .options import (
    STORE,
    ModelOption,
    StoreOption,
    seconds,
    times,
)
from .output import Output
from .parameters import Argument, Option
from .reading import Reading
from .status import Status

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ..checkers.assessment import Question
    from ..reports.exhibit import Exhibit
    from ..reports.timeline import View


def show(
    output: Output,
    subject: Annotated[str, Argument(metavar="RUN-or-HISTORY", help="A file, a run's folder or name, or latest.")],
    *,
    process: Annotated[list[str] | None, Option(help="Only this process or session; may be repeated.")] = None,
    key: Annotated[str | None, Option(help="Only operations on this key.")] = None,
    node: Annotated[list[str] | None, Option(help="Only what this node answered; may be repeated.")] = None,
    time: Annotated[
        str | None,
        Option(metavar="FROM..TO", help="Only between these times, such as 80ms..1.5s, 2s.. or ..90ms."),
    ] = None,
    around: Annotated[int | None, Option(min=0, metavar="N", help="Only what is near event N.")] = None,
    all: Annotated[bool, Option("--all", help="Everything, however long the history is.")] = False,
    model: ModelOption = None,
    timeout: Annotated[
        str, Option(metavar="S", help="Wall time for judging a history; the picture comes in any case.")
    ] = "10s",
    reading: Reading,
    store: StoreOption = STORE,
) -> Status:
    """Draw a history: time runs down, and each process is a column.

    Faults cross the columns, the operations of the anomaly have heavy lines, and those that nobody answered an open end.
    """
    from ..checkers.assessment import Question
    from ..reports.timeline import View

    since_ns, until_ns = times(time, "--time")
    question = Question(
        model=known_model(model),
        assumed_initial=reading.assumes_initial,
        outside=reading.outside,
        timeout_s=seconds(timeout, "--timeout"),
    )
    with output.progress(f"looking at {subject}"), blamed(question.model):
        exhibit = find(subject, store, reading, question)
    view = View(
        processes=tuple(process or ()),
        nodes=tuple(node or ()),
        key=key,
        since_ns=since_ns,
        until_ns=until_ns,
        around=around,
        whole=all,
    )
    output.show(lambda: _drawn(exhibit, view))
    if output.json:  # it holds every event
        output.emit_json(exhibit.told())
    return Status.UPHELD


def find(subject: str, store: Path, reading: Reading, question: Question) -> Exhibit:
    """The exhibit that is meant: a file, the folder of a run, or the name of one in the store.

    Raises:
        UsageError: there is nothing of that name.
    """
    from ..reports.exhibit import kept

    if subject == "-" or Path(subject).is_file():
        return _judged(subject, reading, question)
    folder = Path(subject)
    if not (folder / "history.jsonl").is_file():
        folder = _in_store(subject, store)
    path = str(folder / "history.jsonl")
    if not (folder / "verdicts.json").is_file():  # a run that was killed
        return _judged(path, reading, question)
    return kept(folder, reading.read(path))


def _in_store(name: str, store: Path) -> Path:
    from ..harness.campaigns.store import Store

    try:
        return Store(store).find(name)
    except UsageError as error:
        raise UsageError(f"{name}: there is no such file, and {error}") from error


def _judged(path: str, reading: Reading, question: Question) -> Exhibit:
    from ..checkers.assess import assess
    from ..reports.exhibit import Exhibit

    history = reading.read(path)
    return Exhibit(path=path, history=history, verdicts=assess(history, question).told()["verdicts"])


def _drawn(exhibit: Exhibit, view: View) -> RenderableType:
    from rich.console import Group
    from rich.text import Text

    from ..harness.modules import as_typed
    from ..reports.story import told
    from ..reports.timeline import DrawnHistory
    from ..reports.words import subject, tally, whole

    plan = exhibit.plan
    about = f"about {subject(plan.system, plan.variant, plan.mutants)}" if plan else ""
    words = [verdict["verdict"] for verdict in exhibit.verdicts]
    stories = [
        told(verdict.get("claim", exhibit.path), verdict, about)
        for verdict in exhibit.verdicts
        if verdict["verdict"] != "upheld"
    ]
    drawing = DrawnHistory(exhibit.history, marked=exhibit.marked, facts=exhibit.facts, view=view)
    return Group(drawing, Text(), *stories, whole(f"{as_typed(exhibit.path)}: {tally(words)}"))
