"""Makes the extra run that records the steps, and checks that it repeats the original run."""

from __future__ import annotations

import logging
import os
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path

from msgspec.structs import replace

from ...checkers.verdict import Refuted, Verdict
from ...histories.steps import StepRecord
from ...histories.text import counted
from ...usercode.blame import format_exception, is_stop
from ..simulator.run import Run
from .go_lines import with_suspected_line
from .recorder import Recorder, printable
from .selection import select_steps

DIFFERENT_RUN = (
    "No steps were recorded, because the run went differently when it was repeated. "
    "Check whether a node keeps state in a module or class, or depends on the identity of an object."
)


def record_by_rerun(
    run: Run, verdicts: Mapping[str, Verdict], recorder: Recorder, rerun: Callable[[], Run]
) -> StepRecord:
    """Return the record that `rerun` leaves in `recorder`, or an empty record that says what went wrong."""
    try:
        with _silenced():
            repeated = rerun()
        is_cut = repeated.digest != run.digest
        if is_cut and not (recorder.is_full and _is_prefix(repeated, run)):
            return StepRecord(limitation=DIFFERENT_RUN)
        record, is_hosted = recorder.build(repeated.evidence.trace), recorder.sources.adapter is not None
        selections = {
            claim: select_steps(record, recorder.sources.attributes, verdict, run.evidence, is_hosted=is_hosted)
            for claim, verdict in verdicts.items()
            if isinstance(verdict, Refuted) and record.steps and not is_cut
        }
        if recorder.go:
            selections = {claim: with_suspected_line(record, each) for claim, each in selections.items()}
    except Exception as error:  # the failure must be saved even without its steps
        if is_stop(error):
            raise
        return StepRecord(limitation=f"No steps were recorded, because of {printable(format_exception(error))}")
    limitations = []
    if is_cut:
        limitations.append(
            f"Only the first {len(record.steps):,} steps were recorded; 'the end' means the last of them."
        )
    if calls := recorder.partly_traced:
        count = counted(len(calls), "call")
        limitations.append(f"Source lines are missing in {count}, from step {calls[0]} on, because too many lines ran.")
    return replace(record, selections=selections, is_cut=is_cut, limitation=" ".join(limitations))


def _is_prefix(start: Run, run: Run) -> bool:
    """Return whether `start`, which was stopped early, has the first events and notes of `run`."""
    order = start.order[:-2]  # the last entry stopped the run
    notes = ([note for note in each.evidence.trace if not note.is_transport] for each in (start, run))
    return order == run.order[: len(order)] and all(one == other for one, other in zip(*notes, strict=False))


@contextmanager
def _silenced() -> Iterator[None]:
    """Suppress what a node prints or logs, and its calls of `breakpoint()`. The user has seen them in the first run."""
    hook, level = sys.breakpointhook, logging.root.manager.disable
    sys.breakpointhook = lambda *_, **__: None
    logging.disable()
    try:
        with (
            Path(os.devnull).open("w", encoding="utf-8", errors="replace") as null,
            redirect_stdout(null),
            redirect_stderr(null),
        ):
            yield
    finally:
        sys.breakpointhook = hook
        logging.disable(level)
