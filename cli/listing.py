"""`upheld list`: prints the contents of the registries.

With `--json`, it prints one field, named after the list, with one object per entry.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Annotated, Any, Final, TypeAlias

lazy from rich.console import RenderableType
lazy from rich.text import Text

from .output import Output, one_of, print_error
from .parameters import Argument, Option
from .status import Status
lazy from ..checkers.inference.named_checkers import NAMED_CHECKERS
lazy from ..claims.conformance.catalog import all_suites
lazy from ..claims.mutations import mutations
lazy from ..claims.registry import Registry, open_registry
lazy from ..claims.stored_kills import kills_of, kills_provenance
lazy from ..harness.faults import ALL_FAULTS, PROFILES
lazy from ..harness.faults.partitions import SHAPES
lazy from ..harness.modules import names_module
lazy from ..harness.system import kebab
lazy from ..histories.errors import UsageError, no_such
lazy from ..histories.formats.registry import CODECS, WRITERS
lazy from ..reports.lists import Entry, Listing
lazy from ..reports.rows import Rows as Table
lazy from ..reports.stored import kills_note
lazy from ..specs.consistency.models import MODELS as CONSISTENCY_MODELS
lazy from ..specs.objects.registry import MODELS

Rows: TypeAlias = list[dict[str, Any]]

SYSTEM_LISTS: Final = ("systems", "claims", "workloads", "mutants")
"""The lists that can be restricted to some systems, or extended by modules."""

LABELS: Final = {
    "promises": "guarantee",
    "demands": "axioms",
    "decided by": "checker",
    "breaks": "planted bug",
    "does": "effect",
    "what": "description",
    "written": "writable",
    "sizes": "cluster sizes",
    "minimum": "minimum operations",
    "ends when": "after it ends",
    "masks": "tested together with",
}
"""Headings for the terminal, by JSON field. The field names are part of the stable interface."""


def complete_list_name(incomplete: str) -> list[str]:
    """Return the list names that start with `incomplete`, for shell completion."""
    return [name for name in LISTS if name.startswith(incomplete)]


def list_entries(
    output: Output,
    what: Annotated[
        str,
        Argument(
            autocompletion=complete_list_name,
            help="systems, claims, suites, models, consistency, faults, profiles, workloads, mutants or formats.",
        ),
    ],
    modules: Annotated[
        list[str] | None,
        Argument(metavar="[SYSTEM | MODULE]...", help="Systems to restrict the list to, or plugins to load."),
    ] = None,
    *,
    matrix: Annotated[bool, Option("--matrix", help="With mutants, show the claims that detect each one.")] = False,
    details: Annotated[bool, Option("--details", help="Show the full list, however long.")] = False,
) -> Status:
    """List systems, claims, suites, models, faults or formats.

    A list longer than a page is abbreviated. Use `upheld explain NAME` for details on one entry.
    """
    if matrix and what != "mutants":
        raise UsageError(f"--matrix applies only to mutants, not to {what}; run `upheld list mutants --matrix`")
    requested = modules or []
    if requested and one_of("list", what, LISTS) not in SYSTEM_LISTS:
        raise UsageError(f"`upheld list {what}` takes no further arguments, got {requested[0]!r}")
    if requested:
        _check_names(_without_prefixes(requested))
    rows = (_matrix if matrix else LISTS[one_of("list", what, LISTS)])(requested)
    entries = [_entry(what, row) for row in rows]
    if what != "claims" and (groups := {entry.group for entry in entries} & set(requested)):
        rows = [row for row, entry in zip(rows, entries, strict=True) if entry.group in groups]
        entries = [entry for entry in entries if entry.group in groups]
    headings = list(rows[0]) if rows else [what]
    table = Table(
        [LABELS.get(name, name) for name in headings], [[format_cell(row[name]) for name in headings] for row in rows]
    )
    command = ["upheld", "list", what, *(["--matrix"] if matrix else []), *requested]
    output.show(lambda: table if details else Listing(table, entries, " ".join(command)))
    stored = _stored_kills(rows, requested) if matrix else {}
    if stored:
        output.show(lambda: _stored_notes(stored))
    output.emit_json({what: rows, **({"stored_kills": stored} if matrix else {})})
    return Status.UPHELD


def registry_of(names: Iterable[str]) -> Registry:
    """Return the registry of installed systems and claims, plus those of the modules among `names`.

    An installed plugin that fails to load is reported and skipped.

    Raises:
        UsageError: A module in `names` fails to load.
    """
    registry = open_registry(names)
    for problem in registry.problems:
        print_error(problem)
    return registry


def _entry(what: str, row: dict[str, Any]) -> Entry:
    """Abbreviate a row. A claim is grouped by the part of its id before the dot."""
    name = str(row[what.removesuffix("s")])
    description = next(
        (row[field] for field in ("promises", "does", "statement", "breaks") if field in row), [*row.values()][-1]
    )
    return Entry(row.get("system", name.partition(".")[0]), name, format_cell(description))


def format_cell(value: Any) -> str:
    """Format a table cell."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    return ", ".join(map(str, value)) if isinstance(value, list) else str(value)


def _systems(modules: list[str]) -> Rows:
    return [
        {
            "system": system.name,
            "variants": list(system.variants),
            "faults": sorted(system.budget.faults),
            "sizes": list(system.sizes),
        }
        for system in registry_of(modules).systems.values()
    ]


def _without_prefixes(names: list[str]) -> list[str]:
    """Return the names that are not the first part of a claim id, such as `raft`."""
    prefixes = {claim.partition(".")[0] for claim in registry_of(()).claims} if names else set()
    return [name for name in names if name not in prefixes]


def _check_names(names: list[str]) -> None:
    """Raise a UsageError for a name that is neither registered nor a module."""
    registry = open_registry(names)
    for name in names:
        if not (
            registry.knows(name) or names_module(name) or any(each.startswith(f"{name}.") for each in registry.claims)
        ):
            raise no_such("system or module", name, registry.systems)


def _claims(modules: list[str]) -> Rows:
    registry = registry_of(_without_prefixes(modules))
    claims = registry.claims.values()
    requested = set(modules) & {*registry.systems, *(claim.id.partition(".")[0] for claim in claims)}
    return [
        {"claim": claim.id, "kind": claim.kind, "variants": list(claim.variants), "statement": claim.statement}
        for claim in claims
        if not requested or claim.id.partition(".")[0] in requested or registry.system_of(claim) in requested
    ]


def _suites(_modules: list[str]) -> Rows:
    return [
        {"suite": suite.name, "features": list(suite.features), "what": suite.summary}
        for suite in all_suites().values()
    ]


def _workloads(modules: list[str]) -> Rows:
    return [
        {"system": system.name, "variant": variant, "workload": name, "minimum": _summary(workload.minimum)}
        for system in registry_of(modules).systems.values()
        for variant, built in system.variants.items()
        for name, workload in built.workloads.items()
    ]


def _mutants(modules: list[str]) -> Rows:
    return [
        {
            "system": system.name,
            "variant": variant,
            "mutant": mutation.mutant,
            "masks": list(mutation.masks),
            "breaks": _first_line(next(each for each in built.mutants if kebab(each.__name__) == mutation.mutant)),
        }
        for system in registry_of(modules).systems.values()
        for variant, built in system.variants.items()
        for mutation in mutations(built)
    ]


def _matrix(modules: list[str]) -> Rows:
    return [
        {"system": system, "mutant": mutant, "refuted by": [f"{claim} ({seeds:,})" for claim, seeds in claims.items()]}
        for system in registry_of(modules).systems
        for mutant, claims in (kills_of(system) or {}).items()
    ]


def _stored_kills(rows: Rows, modules: list[str]) -> dict[str, Any]:
    """Return the provenance of the stored kill matrix of each system among the rows."""
    registry = open_registry(modules)
    return {system: kills_provenance(system, registry) for system in dict.fromkeys(row["system"] for row in rows)}


def _stored_notes(stored: Mapping[str, Any]) -> RenderableType:
    return Text("\n".join(f"{system}: {kills_note(provenance)}" for system, provenance in stored.items()), "dim")


def _models(_modules: list[str]) -> Rows:
    models = [(name, model.actions, _first_line(model)) for name, model in MODELS.items()]
    checkers = [(name, each.actions, each.description) for name, each in NAMED_CHECKERS.items()]
    return [{"model": name, "actions": sorted(actions), "what": what} for name, actions, what in (*models, *checkers)]


def _consistency(_modules: list[str]) -> Rows:
    return [
        {
            "consistency": model.id,
            "promises": model.description,
            "implies": list(model.implies),
            "decided by": model.checker,
        }
        for model in CONSISTENCY_MODELS.values()
    ]


def _faults(_modules: list[str]) -> Rows:
    kinds = [{"fault": kind.name, "does": kind.does, "ends when": kind.inverse} for kind in ALL_FAULTS.values()]
    shapes = [{"fault": f"partition: {shape.name}", "does": shape.does, "ends when": ""} for shape in SHAPES]
    split = 1 + list(ALL_FAULTS).index("partition")
    return [*kinds[:split], *shapes, *kinds[split:]]


def _profiles(_modules: list[str]) -> Rows:
    return [{"profile": name, "faults": list(kinds)} for name, kinds in PROFILES.items()]


def _formats(_modules: list[str]) -> Rows:
    writable = {codec.NAME for codec in WRITERS}
    return [
        {"format": codec.NAME, "written": codec.NAME in writable, "what": _first_line(codec.module)} for codec in CODECS
    ]


def _summary(counts: Mapping[str, int]) -> str:
    return ", ".join(f"{name} {count}" for name, count in sorted(counts.items()))


def _first_line(documented: Any) -> str:
    return (documented.__doc__ or "").strip().partition("\n")[0]


LISTS: Final[Mapping[str, Callable[[list[str]], Rows]]] = {
    "systems": _systems,
    "claims": _claims,
    "suites": _suites,
    "models": _models,
    "consistency": _consistency,
    "faults": _faults,
    "profiles": _profiles,
    "workloads": _workloads,
    "mutants": _mutants,
    "formats": _formats,
}
