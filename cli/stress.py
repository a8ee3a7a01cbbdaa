"""`upheld stress`: threads use one Python object together, and what they see has to fit a model."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

from ..histories.errors import UsageError
from .options import STORE, StoreOption
from .output import Output
from .parameters import Argument, Option
from .status import Status, status_of

if TYPE_CHECKING:
    from rich.console import RenderableType

    from ..harness.threads import Stressed


def stress(
    output: Output,
    factory: Annotated[
        str | None,
        Argument(metavar="FACTORY", help="What makes the object: module:name or file.py:name, a class or a function."),
    ] = None,
    *,
    model: Annotated[
        str | None,
        Option("--model", metavar="M", help="What it should be: queue, counter, ...; or file.py:Model."),
    ] = None,
    call: Annotated[
        list[str] | None,
        Option(metavar="ACTION=METHOD", help="The method that performs an action; may be repeated."),
    ] = None,
    invoke: Annotated[
        str | None, Option(metavar="F", help="A function instead of methods: file.py:invoke(object, call).")
    ] = None,
    threads: Annotated[int, Option(min=1, help="How many use it at the same time.")] = 3,
    operations: Annotated[int, Option(min=1, help="How many each of them performs, at most.")] = 4,
    runs: Annotated[int, Option(min=1, help="Runs at most.")] = 1000,
    replay: Annotated[Path | None, Option(metavar="FILE", help="Show a failure again, from its stress.json.")] = None,
    store: StoreOption = STORE,
) -> Status:
    """Let threads share a Python object, and judge what they see.

    `upheld stress queue:Queue --model queue` finds nothing wrong. Threads are switched inside of the object's own code; a
    failure is made small, told with who ran when, and replayed by the line below it.
    """
    from ..harness.threads import replay as replayed
    from ..harness.threads import stress as stressed

    if (factory is None) is (replay is None) or (factory is not None and model is None):
        raise UsageError(_asks(factory, replay))
    with output.progress(f"stressing {factory or replay}"):
        if replay is not None:
            found = replayed(replay)
        else:
            found = stressed(
                factory or "",
                model or "",
                threads=threads,
                operations=operations,
                runs=runs,
                seed=output.seed or 0,
                calls=_calls(call or []),
                invoke=invoke,
                store=store,
            )
    return _tell(output, factory or str(replay), found)


def _asks(factory: str | None, replay: Path | None) -> str:
    """What to type, for somebody who has left something out."""
    if factory and replay:
        return "say what to stress, or which failure to --replay, and not both"
    what = factory or "file.py:Class"
    return f"say what it should be: `upheld stress {what} --model queue`; `upheld list models` has the others"


def _calls(named: list[str]) -> dict[str, str]:
    pairs = [each.partition("=") for each in named]
    for action, equals, method in pairs:
        if not (action and equals and method):
            raise UsageError(f"--call: {action + equals + method!r} names no method; say --call enqueue=put")
    return {action: method for action, _, method in pairs}


def _tell(output: Output, subject: str, found: Stressed) -> Status:
    from ..checkers.verdict import describe

    verdict: dict[str, Any] = describe(found.verdict)
    output.show(lambda: _drawn(subject, verdict, found))
    history = str(found.folder / "history.jsonl") if found.folder else None
    output.emit_json({**verdict, "object": subject, "runs": found.runs, "history": history, "replay": found.replay})
    return status_of(verdict["verdict"])


def _drawn(subject: str, verdict: dict[str, Any], found: Stressed) -> RenderableType:
    from rich.console import Group
    from rich.text import Text

    from ..reports.answers import short_replay
    from ..reports.story import told
    from ..reports.timeline import DrawnHistory
    from ..reports.words import to_type

    parts: list[RenderableType] = [told(subject, verdict)]
    if found.replay and found.folder:
        parts += [Text("replay it:"), to_type(short_replay(found.folder))]
    if found.history is not None and verdict["anomaly"]:
        marked = verdict["anomaly"]["operations"]
        parts += [Text(), DrawnHistory(found.history, marked=marked)]
    return Group(*parts)
