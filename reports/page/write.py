"""Assembly of the HTML report from the template, the style sheet, the scripts and the data."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Mapping, Sequence
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import Final

from jinja2 import Environment, FileSystemLoader, StrictUndefined, Template

from ...claims.claim import Claim
from ...claims.results import ClaimResult
from ..inputs import ReportInput
from ..partitions import CAPTION, NOTE, partition_rows
from ..systems import SystemTable, build_table
from ..text import SIGNS, tally
from .cases import Case, cases_of
from .claims import RATE_NOTE, systems_of
from .escaping import exact, finalize_value, with_code
from .summary import finding_sections, headline, undecided_section, variant_legend

HERE: Final = Path(__file__).parent
SCRIPTS: Final = (
    "model.js",
    "layout.js",
    "shapes.js",
    "chart.js",
    "sheet.js",
    "picture.js",
    "state.js",
    "panels.js",
    "debugger.js",
    "overview.js",
    "graph.js",
    "account.js",
    "viewport.js",
    "page.js",
)
"""The scripts, which are concatenated in this order. Each uses only definitions from earlier ones."""


def report_on_claims(
    results: Sequence[ClaimResult], inputs: Sequence[ReportInput], table: SystemTable | None = None
) -> bytes:
    """Return the report of `upheld verify`: its results and their shrunk runs."""
    claims_by_id = {row.id: row for row in results}
    table = table or build_table(results)
    return _page(headline(results, table.own_code), cases_of(inputs, claims_by_id), results, table)


def report_on(inputs: Sequence[ReportInput], claims: Mapping[str, Claim] | None = None) -> bytes:
    """Return a report on runs and histories.

    Args:
        inputs: The histories to show.
        claims: The claims that their verdicts may refer to, by id, for quoting their statements.
    """
    cases = cases_of(inputs, claims or {})
    title = cases[0].headline if len(cases) == 1 else f"{len(cases)} histories"
    return _page(title, cases, (), build_table(()))


@cache
def _template() -> Template:
    environment = Environment(
        loader=FileSystemLoader(HERE),
        autoescape=True,
        finalize=finalize_value,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.filters["exact"] = exact
    environment.filters["with_code"] = with_code
    environment.filters["fingerprint"] = _fingerprint
    return environment.get_template("page.html")


def _page(title: str, cases: Sequence[Case], results: Sequence[ClaimResult], table: SystemTable) -> bytes:
    anchors = {case.path: case.id for case in cases}
    text = _template().render(
        title=title,
        summary=tally(case.word for case in cases),
        cases=cases,
        **finding_sections(results, anchors),
        undecided=undecided_section(results),
        partition_caption=CAPTION,
        partition_note=NOTE,
        partitions=partition_rows(results),
        table=table,
        rate_note=RATE_NOTE if any(row.failure_rate_below for row in results) else "",
        systems=systems_of(table, anchors),
        variants=variant_legend(results),
        signs=SIGNS,
        style=(HERE / "style.css").read_text(encoding="utf-8"),
        script="\n".join((HERE / name).read_text(encoding="utf-8") for name in SCRIPTS),
    )
    return text.encode("utf-8", "backslashreplace")


def _fingerprint(text: str) -> str:
    """Return the Content-Security-Policy hash that allows exactly this script or style sheet."""
    return f"sha256-{b64encode(sha256(text.encode()).digest()).decode()}"
