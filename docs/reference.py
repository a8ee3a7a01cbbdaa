"""MkDocs hooks: generate the reference pages from the code, and check that the site needs no network."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from importlib import import_module
from inspect import getdoc
from pathlib import Path
from types import FunctionType
from typing import Any, Final

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files

from upheld.claims.conformance.catalog import all_suites
from upheld.claims.conformance.suite import SuiteClaim, tier_of
from upheld.cli import app
from upheld.cli.listing import LABELS, LISTS, registry_of
from upheld.specs.consistency.lattice import refuting
from upheld.specs.consistency.models import MODELS
from upheld.specs.consistency.vocabulary import ANOMALIES

Row = Mapping[str, Any]

TABLES: Final[Mapping[str, tuple[str, Sequence[str]]]] = {
    "systems": (
        "The systems that `upheld run` and `upheld verify` simulate, and the faults that each is designed to tolerate.",
        ("systems", "workloads"),
    ),
    "claims": ("The claims that `upheld verify` tests.", ("claims",)),
    "mutants": ("Implementations with a planted bug, for `upheld run SYSTEM --mutant NAME`.", ("mutants",)),
    "models": ("The built-in models, for `upheld check --model NAME`.", ("models",)),
    "consistency": ("The consistency models, for `upheld check --consistency ID,...`.", ("consistency",)),
    "faults": ("The faults that can be injected, for `upheld run SYSTEM --faults NAME,...`.", ("faults", "profiles")),
    "formats": ("The history formats that upheld reads and writes.", ("formats",)),
}
"""For each page, its introduction and the lists of `upheld list` that it shows."""

RESULTS: Final = (
    "histories.coverage.CoverageEntry",
    "claims.results.ClaimResult",
    "claims.results.FailureResult",
    "claims.results.DistinctResult",
    "claims.results.GroupResult",
    "claims.results.ExceptionResult",
    "claims.code_coverage.CodeCoverage",
    "checkers.traces.reached.StatesReached",
    "harness.campaigns.results.RunResult",
    "harness.campaigns.results.VerdictSummary",
    "harness.simulator.node_errors.NodeError",
    "claims.suite_runs.SuiteResult",
    "claims.applicability.NotApplicable",
    "claims.exhaustive.exhaust.ExhaustResult",
    "harness.campaigns.nearby.NearbyResult",
    "harness.threads.reporting.rows.Row",
    "harness.sql.activity.Activity",
    "specs.protocols.refutations.Refutation",
    "histories.steps.StepRecord",
    "reports.services.entry.Entry",
    "harness.world.StoredRun",
)
"""The classes whose docstrings describe the objects in JSON output."""

JSON_MODULES: Final = {
    **{name: name for name in app.commands if name not in {"check", "node", "list", "spec"}},
    "list": "listing",
    "spec explore": "spec.explore",
    "spec trace": "spec.trace",
    "spec test": "spec.test",
    "spec list and show": "spec.describe",
}
"""For each command, the module in `upheld.cli` whose docstring describes its JSON output, from `JSON_START` to the end."""

JSON_START: Final = "With `--json`"

PUBLIC_NAMES: Final = Path(__file__).resolve().parents[1] / "tests" / "stored" / "public.toml"
"""The list of public names. The Python API reference shows its table `documented`."""

WIDE: Final = "---\nhide: [toc]\n---\n\n"
"""Front matter that hides the table of contents, to leave room for a wide table."""

EXTERNAL_RESOURCE: Final = re.compile(
    r"""<(?:script|img|iframe|source)\b[^>]*\ssrc=["']?(?:https?:)?//|<link\b(?=[^>]*\brel=["']?(?:stylesheet|preconnect|icon))"""
    r"""[^>]*\shref=["']?(?:https?:)?//|url\(["']?(?:https?:)?//|@import\s+["'](?:https?:)?//"""
)
"""Matches markup that makes a browser load a resource from another host."""


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the generated pages."""
    for name, content in pages():
        files.append(File.generated(config, f"reference/{name}.md", content=content))
    return files


def on_post_build(config: MkDocsConfig) -> None:
    """Raise `PluginError` if a page or stylesheet loads a resource from another host."""
    for path in sorted(Path(config.site_dir).rglob("*")):
        if path.suffix in {".html", ".css"} and (found := EXTERNAL_RESOURCE.search(path.read_text())):
            raise PluginError(f"{path} loads an external resource: {found[0]}")


def pages() -> Iterator[tuple[str, str]]:
    """Yield the name and the Markdown of each generated page."""
    for name, (sentence, lists) in TABLES.items():
        parts = [f"# {name.capitalize()}", sentence]
        for each in lists:
            parts += [f"## {each.capitalize()}"] if len(lists) > 1 else []
            parts.append(table(LISTS[each]([])))
        yield name, WIDE + "\n\n".join(parts) + "\n"
    yield (
        "anomalies",
        WIDE
        + "\n\n".join(
            [
                "# Anomalies",
                "The anomalies that violate consistency models. For details, run `upheld explain NAME`.",
                table(anomalies()),
            ]
        ),
    )
    yield "suites", WIDE + "\n\n".join(["# Claims of the suites", *suites()])
    yield "results", "\n\n".join(["# Result objects", *results()])
    yield "commands", "\n\n".join(["# Commands", *commands()])
    yield "api", "\n\n".join(["# Python API", *api()])


def suites() -> Iterator[str]:
    """Yield a section for each conformance suite, with its claims about the reference implementation."""
    yield "An implementation with fewer features may need fewer notes."
    for suite in all_suites().values():
        claims = registry_of([f"{suite.reference}@{suite.name}"]).claims.values()
        rows = (
            {"claim": claim.id, "tier": tier_of(claim), "notes": claim.notes, "statement": claim.statement}
            for claim in claims
            if isinstance(claim, SuiteClaim)
        )
        yield f"## {suite.name}\n\n{table(rows)}"


def results() -> Iterator[str]:
    """Yield the JSON fields of each command, and then the docstring of each class that they hold."""
    yield "[JSON output](../json.md) describes `check` and the shared objects, and says which fields are sure to remain."
    for command, module in sorted(JSON_MODULES.items()):
        docstring = getdoc(import_module(f"upheld.cli.{module}")) or ""
        if JSON_START not in docstring:
            raise PluginError(f"the docstring of upheld.cli.{module} needs a paragraph that starts with {JSON_START!r}")
        yield f"## upheld {command}\n\n{docstring[docstring.index(JSON_START) :]}"
    for path in RESULTS:
        module, _, name = path.rpartition(".")
        yield f"## {name}\n\n```text\n{getdoc(getattr(import_module(f'upheld.{module}'), name))}\n```"


def api() -> Iterator[str]:
    """Yield a mkdocstrings directive for each public name, skipping aliases and names that appeared earlier."""
    shown: list[object] = []
    documented = tomllib.loads(PUBLIC_NAMES.read_text(encoding="utf-8"))["documented"]
    for name, members in documented.items():
        module = import_module(name)
        yield f"## {name}"
        for member in members:
            value = getattr(module, member)
            is_definition = isinstance(value, type | FunctionType)
            if is_definition and (value.__name__ != member or value in shown):
                continue
            shown += [value] if is_definition else []
            yield f"::: {name}.{member}"


def anomalies() -> Iterator[Row]:
    """Yield each anomaly with the weakest models that it violates."""
    for name, anomaly in ANOMALIES.items():
        refuted = [model for model in MODELS.values() if name in refuting(model.id)]
        weakest = [model.id for model in refuted if not {other.id for other in refuted} & set(model.implies)]
        yield {"anomaly": name, "means": anomaly.description, "weakest models violated": weakest}


def commands() -> Iterator[str]:
    """Yield the help of each command and subcommand."""
    for name, command in app.commands.items():
        yield f"## upheld {name}\n\n{help_of(name, command)}"
        for inner, each in getattr(command, "commands", {}).items():
            yield f"### upheld {name} {inner}\n\n{help_of(f'{name} {inner}', each)}"


def help_of(name: str, command: Any) -> str:
    context = command.make_context(
        f"upheld {name}", [], resilient_parsing=True, terminal_width=84, max_content_width=84
    )
    return f"```text\n{command.get_help(context)}\n```"


def table(rows: Iterable[Row]) -> str:
    """Format rows as a Markdown table."""
    rows = list(rows)
    lines = [
        [LABELS.get(name, name) for name in rows[0]],
        ["---"] * len(rows[0]),
        *(map(cell, row.values()) for row in rows),
    ]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def cell(value: Any) -> str:
    """Format a value as text, with Markdown characters escaped."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    text = ", ".join(map(str, value)) if isinstance(value, list | tuple) else str(value)
    return re.sub(r"([\\`*_{}\[\]<>|])", r"\\\1", text)
