"""The table of systems with which `upheld verify` and its HTML report open. Both draw the same cells."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from statistics import mode
from typing import Final

from ..checkers.traces.refines import mappings_of
from ..checkers.verdict import most_severe_name
from ..claims.cap.classes import CLAIM_PREFIX
from ..claims.claim import Trials
from ..claims.registry import Registry
from ..claims.results import ClaimResult, GroupResult
from ..harness.modules import names_built_in
from ..harness.system import AS_STATED
from ..specs.protocols.registry import protocol_name
from .findings import cites_guide, known_cause
from .text import SIGNS

GENERAL: Final = "all systems"
"""The name of the row for claims about several systems or none."""


@dataclass(frozen=True)
class Cell:
    """A cell of the table, and the results behind it.

    Attributes:
        text: What it shows.
        tone: A verdict, `finding` for expected refutations, or "" for a plain figure.
        rows: The results that it counts.
    """

    text: str = "-"
    tone: str = ""
    rows: Sequence[ClaimResult] = ()


@dataclass(frozen=True)
class Column:
    """A column after the system's name.

    Attributes:
        heading: Its heading in a terminal, where it may take two lines.
        title: Its heading in the report.
        meaning: The explanation of `heading` below the table, or "" if it needs none.
        is_figure: Whether it is aligned to the right.
    """

    heading: str
    title: str
    meaning: str = ""
    is_figure: bool = False


@dataclass(frozen=True)
class SystemRow:
    """A system with all its results, and a cell for each of the table's columns."""

    chapter: str
    name: str
    results: Sequence[ClaimResult]
    cells: tuple[Cell, ...]


@dataclass(frozen=True)
class SystemTable:
    """The rows by chapter. `own_code` names what was tested if none of it is built in, and is otherwise ""."""

    rows: Sequence[SystemRow]
    columns: Sequence[Column]
    own_code: str


def build_table(
    results: Sequence[ClaimResult], groups: Sequence[GroupResult] = (), registry: Registry | None = None
) -> SystemTable:
    """Return the table. The runs and faults come from `groups`, and the specifications from `registry`.

    A column without any content is left out.
    """
    systems = list(dict.fromkeys(row.system for row in results))
    rows = [_build_row([row for row in results if row.system == name], groups, registry) for name in systems]
    chapters = [*(_title(row.chapter) for row in results), ""]
    rows.sort(key=lambda row: chapters.index(row.chapter))
    own_code = ""
    if registry and not any(names_built_in(registry.origin_of_claim(row.id)) for row in results):
        own_code = systems[0] if len(systems) == 1 and systems[0] else "your code"
    columns = _columns(results)
    used = [at for at in range(len(columns)) if any(row.cells[at].rows for row in rows)]
    rows = [replace(row, cells=tuple(row.cells[at] for at in used)) for row in rows]
    return SystemTable(rows, [columns[at] for at in used], own_code)


def _columns(results: Sequence[ClaimResult]) -> tuple[Column, ...]:
    if cites_guide(results):
        heading, title = "guide's\nbugs", "Guide's bugs"
        meaning = "distinct bugs that were found in its Go code."
    else:
        heading, title = "variants'\nbugs", "Variants' bugs"
        meaning = "claims that other variants break; one bug can break several."
    return (
        Column("claims", "Claims"),
        Column("runs", "Runs", is_figure=True),
        Column("fault\nkinds", "Fault kinds", "those that had an effect.", is_figure=True),
        Column(heading, title, meaning, is_figure=True),
        Column("specification", "Specification", "what runs were checked against."),
    )


def _build_row(results: Sequence[ClaimResult], groups: Sequence[GroupResult], registry: Registry | None) -> SystemRow:
    system = results[0].system
    references = [row for row in results if row.variant == "reference"]
    groups = [each for each in groups if (each.system, each.variant) == (system, "reference")]
    experiments = sum(row.evidence.get("runs", 0) for row in references if row.id.startswith(CLAIM_PREFIX))
    runs = experiments + sum(each.runs for each in groups)
    faults = {kind for each in groups for kind, count in each.faults.items() if count}
    if experiments:
        faults.add("partition")
    others = [row for row in results if row.variant not in {"reference", AS_STATED}]
    cells = (
        _claims_cell(references),
        Cell(f"{runs:,}", rows=references) if runs else Cell(),
        Cell(str(len(faults)), rows=references) if runs else Cell(),
        _guide_bugs_cell(others) if cites_guide(others) else _bugs_cell(others),
        _specification_cell(references, registry) if registry else Cell(),
    )
    own = [row for row in results if not row.id.startswith(CLAIM_PREFIX)]  # systems of any chapter have the experiment
    chapter = mode(row.chapter for row in own or results) if system else ""
    return SystemRow(_title(chapter), system or GENERAL, results, cells)


def _title(chapter: str) -> str:
    return "CAP" if chapter == "cap" else chapter.capitalize()


def _claims_cell(rows: Sequence[ClaimResult]) -> Cell:
    """Return `✓ 12` if all claims are upheld, or else the share of the most severe verdict, such as `? 2/12`."""
    if not rows:
        return Cell()
    verdict = most_severe_name(row.verdict for row in rows)
    matching = [row for row in rows if row.verdict == verdict]
    total = "" if verdict == "upheld" else f"/{len(rows)}"
    return Cell(f"{SIGNS[verdict]} {len(matching)}{total}", verdict, matching)


def _guide_bugs_cell(rows: Sequence[ClaimResult]) -> Cell:
    """Return the number of distinct bugs, or `?` if there is none but a result is undecided or has no known cause."""
    if not rows[0].system:  # a claim about several systems would count their bugs again
        return Cell()
    if buggy := [row for row in rows if (cause := known_cause(row)) and cause.kind == "bug"]:
        return Cell(str(len(set(map(known_cause, buggy)))), "finding", buggy)
    if unexplained := [row for row in rows if row.verdict != "upheld" and not known_cause(row)]:
        return Cell(SIGNS["undecided"], "undecided", unexplained)
    return Cell("0", rows=rows)


def _bugs_cell(rows: Sequence[ClaimResult]) -> Cell:
    if refuted := [row for row in rows if row.verdict == "refuted"]:
        return Cell(str(len({row.id for row in refuted})), "finding", refuted)
    if undecided := [row for row in rows if row.verdict == "undecided"]:
        return Cell(SIGNS["undecided"], "undecided", undecided)
    return Cell("0", rows=rows) if rows else Cell()


def _specification_cell(rows: Sequence[ClaimResult], registry: Registry) -> Cell:
    refining = [row for row in rows if any(_specifications_of(row, registry))]
    if not refining:
        return Cell()
    names = ", ".join(dict.fromkeys(name for row in refining for name in _specifications_of(row, registry)))
    verdict = most_severe_name(row.verdict for row in refining)
    return Cell(f"{SIGNS[verdict]} {names}", verdict, refining)


def _specifications_of(row: ClaimResult, registry: Registry) -> Iterator[str]:
    by = registry.claim(row.id).by
    for mapping in mappings_of(by.checker) if isinstance(by, Trials) else ():
        yield protocol_name(type(mapping.protocol))
