"""A failed property cites the printed lines that violate it, and the screens show them."""

import json
import re
import runpy
from pathlib import Path

import pytest

from upheld.services import ObservedRun, PrintedLine

pytestmark = pytest.mark.linux("runs simulated services")

FILE = Path(__file__).resolve().parent / "programs" / "job_log.py"
BOTH = [(2.0, "n1", "job 100 done"), (2.001, "n1", "job 100 done")]


@pytest.fixture
def cite(monkeypatch):
    """Return a function that calls a property on 301 lines as the observer does, and returns the lines that it cites."""
    from upheld.harness.services.runtime.core.link import LINK
    from upheld.harness.services.runtime.tracing.checks import CheckTracer
    from upheld.harness.services.runtime.tracing.cited_lines import CitingSearch

    monkeypatch.setattr(LINK, "is_traced", True)
    monkeypatch.setattr(LINK, "effects", [])

    def call(name):
        function = runpy.run_path(str(FILE))[name]
        lines = [PrintedLine(1 + number / 100, "n1", f"job {number} done") for number in range(300)]
        lines.insert(101, PrintedLine(*BOTH[1]))
        search = CitingSearch()
        search.add(lines)
        failure = None
        try:
            with CheckTracer(search.on_decided).tracing(str(FILE)):
                result = function(ObservedRun([], lines, 0, {}, search=search))
        except AssertionError as error:
            failure = error
        assert failure or result is False
        search.cite(failure)
        return LINK.effects[-1][1]

    return call


@pytest.mark.parametrize(
    "name",
    [
        "names_a_pair",
        "loops_over_pairs",
        "names_items",
        "computes_a_gap",
        "remembers_texts",
        "remembers_lines",
        "groups_lines",
        "searches_each_job",
        "counts_first",
        "asserts_all",
        "returns_any",
        "calls_a_helper",
    ],
)
def test_two_lines_of_hundreds_are_cited(cite, name):
    assert cite(name) == BOTH


def test_a_missing_line_cites_no_other(cite):
    assert cite("misses_a_job") == []


def test_a_count_cites_all_matches(cite):
    assert len(cite("counts_all")) == 301


def list_marked(screen):
    return re.findall(r"^\* +[\d.]+s n1 +\| (.*)", screen, re.MULTILINE)


def run_service(upheld, name):
    return upheld("run", f"{FILE}:{name}", "--executor", "inline", "--runs", "1")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["ALWAYS", "EVENTUALLY"])
def test_every_view_shows_the_cited_lines(upheld, name):
    for result in (run_service(upheld, name), upheld("show", "latest"), upheld("replay", "latest")):
        assert list_marked(result.out) == ["job 100 done"] * 2
    account = json.loads(upheld("show", "latest", "--json").out)["account"]
    assert [each["kind"] for each in account if each["is_marked"]] == ["output", "output", "operation"]
    upheld("report", "latest", "-o", "report.html")
    rows = re.findall(r"entry-output entry-marked.*<td>(.*)</td></tr>", Path("report.html").read_text(encoding="utf-8"))
    assert set(rows) == {"job 100 done"}


@pytest.mark.slow
def test_many_cited_lines_are_folded(upheld):
    [row] = list_marked(run_service(upheld, "COUNTED").out)
    assert row.startswith("job 0 done (301 like this")


@pytest.mark.slow
def test_a_cited_line_without_a_newline_is_shown_and_masked(upheld, monkeypatch):
    secret = "k8Zq2-wX7p-93fLm"
    monkeypatch.setenv("JOB_LOG_TOKEN", secret)
    assert list_marked(run_service(upheld, "TOKEN").out) == ["token ***$JOB_LOG_TOKEN***"]
    assert not [path for path in Path("runs").rglob("*.json*") if secret.encode() in path.read_bytes()]
