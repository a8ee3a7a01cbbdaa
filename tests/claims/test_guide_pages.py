"""The pages on the guide match the registry, and leave nothing out. `pytest --rewrite` updates their generated parts."""

from __future__ import annotations

import re
import runpy
from pathlib import Path

import pytest

from upheld import SimulatedCluster, Trials
from upheld.claims.groups import CORPUS
from upheld.claims.guide import SECTIONS
from upheld.claims.guide_causes import all_causes
from upheld.claims.registry import open_registry
from upheld.harness.plan import read_plan

DOCS = Path(__file__).resolve().parents[2] / "docs"
GENERATOR = runpy.run_path(str(DOCS / "guide_tables.py"))
REGISTRY = open_registry()
CHAPTERS = {chapter: DOCS / "guide" / f"{chapter}.md" for chapter in REGISTRY.chapters}
PAGES = [DOCS / "guide" / "index.md", *CHAPTERS.values()]


def read(*pages: Path) -> str:
    return "\n".join(page.read_text(encoding="utf-8") for page in pages)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_the_generated_parts_are_up_to_date(page: Path, pytestconfig: pytest.Config) -> None:
    expected = GENERATOR["regenerate"](read(page))
    if pytestconfig.getoption("--rewrite"):
        page.write_text(expected, encoding="utf-8", newline="\n")
    assert read(page) == expected, "a generated part is stale; --rewrite updates it"


def test_every_claim_of_a_reference_is_named_or_listed_by_a_command() -> None:
    text = read(*PAGES)
    systems = re.findall(r"`upheld list claims ([a-z-]+)`", text)
    listed = {claim.id for system in systems for claim in REGISTRY.claims_of(system)}
    for claim in REGISTRY.claims.values():
        if REGISTRY.is_about(claim, "reference"):
            assert claim.id in listed or f"`{claim.id}`" in text, claim.id


def test_every_cause_has_one_command() -> None:
    commands = re.findall(r"\| `(upheld verify \S+ --variant \S+)`", read(*PAGES))
    assert sorted(commands) == sorted(cause.command for cause in all_causes() if cause.results)


def test_the_readme_has_the_number_of_bugs() -> None:
    found = [cause for cause in all_causes() if cause.kind == "bug" and cause.results]
    assert f"[{len(found)} bugs]" in read(DOCS.parent / "README.md")


@pytest.mark.slow
def test_the_command_of_a_simulated_bug_replays_a_stored_failure() -> None:
    """The command then shows the bug with any seed. `test_guide.py` covers the claims that need no simulation."""
    plans = [read_plan(path) for path in CORPUS.glob("*/refuted/*.plan.json")]
    stored = {name for plan in plans if plan.variant == "as-written" for name in plan.claims}
    named = re.findall(r"`upheld verify (\S+) --variant as-written`", read(*PAGES))
    assert {name for name in named if isinstance(REGISTRY.claim(name).by, Trials)} <= stored


def test_every_example_of_the_guide_has_a_heading_and_a_script() -> None:
    parts = re.split(r"^## ", read(*CHAPTERS.values()), flags=re.MULTILINE)
    headings = [part.partition("\n")[0].lower() for part in parts if '```python title="' in part]
    for section in SECTIONS:
        if section.selects[0] not in CHAPTERS and "transactions" not in section.selects:
            title = section.title.removesuffix(" (Key Takeaways)").lower()
            assert any(title in heading for heading in headings), section.title


@pytest.mark.slow
@pytest.mark.parametrize("system", REGISTRY.systems)
def test_a_system_is_described_with_all_its_actions(system: str) -> None:
    parts = re.split(r"^## ", read(*CHAPTERS.values()), flags=re.MULTILINE)
    [part] = [part for part in parts if f"<!-- generated: system {system} -->" in part]
    for action in SimulatedCluster(system).actions:
        assert f"`{action}(" in part


def test_every_reference_but_the_cache_has_a_specification() -> None:
    assert [name for name in REGISTRY.systems if not any(GENERATOR["specifications_of"](name))] == ["cache"]
