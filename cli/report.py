"""`upheld report`: runs and histories as one HTML file, with pictures to step through."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

from .models import blamed, known_model
from .options import (
    STORE,
    ConsistencyOption,
    ModelOption,
    StoreOption,
)
from .output import Output
from .parameters import Argument, Option
from .reading import Reading
from .show import find
from .status import Status


def report(
    out: Output,
    subjects: Annotated[
        list[str], Argument(metavar="RUN-or-HISTORY", help="Files, runs' folders or names, or latest.")
    ],
    *,
    output: Annotated[
        Path | None,
        Option(
            "--output", "-o", metavar="FILE", help="By default report.html: in the folder of a run, else in this one."
        ),
    ] = None,
    model: ModelOption = None,
    consistency: ConsistencyOption = None,
    reading: Reading,
    store: StoreOption = STORE,
) -> Status:
    """Write what was found as a page for a browser, to step through.

    It is one file and needs no network: the verdicts, the stories, and a picture of every step.
    """
    from ..checkers.assessment import Question
    from ..claims.registry import open_registry
    from ..harness.modules import as_typed
    from ..reports.page.write import report_on
    from ..reports.words import whole

    question = Question(
        model=known_model(model),
        assumed_initial=reading.assumes_initial,
        outside=reading.outside,
        consistency=consistency,
    )
    with out.progress("writing the report") as line, blamed(question.model):
        exhibits = []
        for subject in subjects:
            line.told = f"looking at {subject}"
            exhibits.append(find(subject, store, reading, question))
        folder = Path(exhibits[0].path).parent if len(exhibits) == 1 and exhibits[0].plan else Path()
        path = output or folder / "report.html"
        is_run = any(exhibit.plan for exhibit in exhibits)
        save(path, report_on(exhibits, open_registry().claims if is_run else {}))
    out.show(lambda: whole(as_typed(path)))
    out.emit_json({"report": str(path.absolute()), "histories": [exhibit.path for exhibit in exhibits]})
    return Status.UPHELD


def save(path: Path, page: bytes) -> None:
    """Write a page, all of it or nothing.

    Raises:
        UsageError: it cannot be written there.
    """
    from ..histories.errors import UsageError
    from ..histories.sinks import write_pieces

    try:
        path.parent.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise UsageError(f"{path}: cannot be written: {error.strerror or error}") from error
    write_pieces([page], path)
