"""`upheld explain`: describes a consistency model, an anomaly, a term of the guide, or any name that `upheld list` shows.

With `--json`, it prints:

- For a model: `consistency`, `promises`, `demands`, `implies`, `is implied by`, `is refuted by`, `decided by`, `cost`,
  `assumes` and `source`.
- For a family of models: `families`, each with `family` and the `members` that it requires.
- For a value of `check --condition`: `conditions`, each with `condition` and `means`.
- For an anomaly: `anomaly`, `means`, `shape` and `refutes`.
- For a claim, system or term of the guide: `claims`, `systems` or `terms`. Each row has `causes`, with their `kind`,
  `system`, `function`, `summary`, `details`, `fix` and `results` (the refuted claims by variant).
"""

from __future__ import annotations

from typing import Annotated, Any, Final
lazy from collections.abc import Collection, Iterable

lazy from rich.console import Group
lazy from rich.text import Text

from ..histories.errors import UsageError, similar_names
from .listing import LABELS, LISTS, format_cell, registry_of
from .options import name_completer
from .output import Output
from .parameters import Argument
from .status import Status
lazy from ..checkers.causal_rule import CONVERGENCE, MEMORY
lazy from ..checkers.linearizability.conditions import MEANINGS
lazy from ..claims.claim import Claim, ids_matching
lazy from ..claims.conformance.catalog import all_suites
lazy from ..claims.guide import SECTIONS, Section, section_named, section_of_system
lazy from ..claims.guide_causes import KIND_NAMES, NOT_SIMULATED, Cause, all_causes
lazy from ..claims.registry import Registry
lazy from ..claims.scripts.consistency import AMBIGUOUS_NAMES, consistency_named
lazy from ..harness.services.plans.faults import EFFECTS
lazy from ..reports.tables import facts_table
lazy from ..specs.consistency.causal_name import CAUSAL, required_models
lazy from ..specs.consistency.elle_names import anomaly_named, model_named
lazy from ..specs.consistency.lattice import consistency, refuting, stronger, weaker
lazy from ..specs.consistency.models import MODELS
lazy from ..specs.consistency.vocabulary import ANOMALIES, AXIOMS

LISTED_KINDS: Final = ("claims", "mutants", "systems", "suites", "models", "faults", "profiles")
"""The lists whose entries are described by their row in `upheld list`."""


def _complete_name(incomplete: str) -> list[str]:
    listed = name_completer("consistency", "claims", "mutants", "systems", "suites", "models", "faults")(incomplete)
    terms = [section.terms[0] for section in SECTIONS if section.terms[0].startswith(incomplete)]
    return list(dict.fromkeys([*listed, *terms]))


def explain(
    output: Output,
    name: Annotated[
        str,
        Argument(
            autocompletion=_complete_name,
            help="A consistency model or family, an anomaly such as G-single, a term of the guide such as "
            "vector-clocks, or any name from `upheld list`.",
        ),
    ],
) -> Status:
    """Explain a consistency model, an anomaly, a claim or a mutant."""
    models = (*MODELS, CAUSAL)
    listed = {} if name in ANOMALIES or name in models else _find_rows(name)
    if not listed and name not in models:
        name = anomaly_named(name) or model_named(name) or _find_model(name) or name
    if name in ANOMALIES or name in models:
        describe_model = _causal if name == CAUSAL else _model
        description = _anomaly(name) if name in ANOMALIES else describe_model(name)
        output.show(
            lambda: facts_table(
                {LABELS.get(heading, heading): _lines(value) for heading, value in description.items() if value}
            )
        )
        output.emit_json(description)
        return Status.UPHELD
    if not listed or "conditions" in listed:  # `durable` is also the last part of several claims
        listed |= _find_claims(name)
    if not listed:
        raise _unknown_name(name, (*models, *ANOMALIES))
    facts = [facts_table(_facts(row)) for rows in listed.values() for row in rows]
    output.show(lambda: Group(*[part for each in facts for part in (Text(), each)][1:]))
    output.emit_json(listed)
    return Status.UPHELD


def _unknown_name(name: str, formal_names: Iterable[str]) -> UsageError:
    """Return the error for an unknown name. There are too many to list, so it lists the guide's terms and the lists."""
    listed = (row[what.removesuffix("s")] for what in LISTED_KINDS for row in LISTS[what]([]))
    terms = (term for section in SECTIONS for term in section.terms)
    similar = similar_names(name, (*formal_names, *listed, *terms))
    suggestion = f"; did you mean {', '.join(similar)}?" if similar else "."
    return UsageError(
        f"there is no consistency model, anomaly, claim, system or term {name!r}{suggestion} "
        f"The guide's terms are {', '.join(section.terms[0] for section in SECTIONS)}. "
        f"For other names, see `upheld list` with consistency, {', '.join(LISTED_KINDS)}"
    )


def _find_rows(name: str) -> dict[str, Any]:
    """Return the rows with this name, grouped by list, with what the guide has to do with them."""
    by_list = {kind: [row for row in LISTS[kind]([]) if row[kind.removesuffix("s")] == name] for kind in LISTED_KINDS}
    registry = registry_of(())
    for row in by_list["claims"]:
        row.update(_claim_in_guide(registry.claim(name), registry))
    for row in by_list["systems"]:
        row.update(_system_in_guide(name, registry))
    if not by_list["systems"] and (section := section_named(name)):
        by_list["terms"] = [_section(section, registry)]
    if name in EFFECTS:
        by_list["faults"] = [{"fault": name, **row, "in a service": EFFECTS[name]} for row in by_list["faults"] or [{}]]
    by_list["families"] = _find_family(name)
    by_list["conditions"] = _find_condition(name)
    return {kind: rows for kind, rows in by_list.items() if rows}


def _find_model(name: str) -> str:
    """Return the id of the model that a script checks under this name, or ""."""
    if name.lower() == "causal":
        return "causal"
    return "" if name in AMBIGUOUS_NAMES else consistency_named(name)


def _find_family(name: str) -> list[dict[str, Any]]:
    """Return the row of the family that `--consistency` takes under this name, if there is one."""
    try:
        members = required_models(name)
    except UsageError:
        return []
    if len(members) < 2 or "," in name:
        return []
    return [{"family": name, "members": {each: MODELS[each].description for each in members}}]


def _find_condition(name: str) -> list[dict[str, Any]]:
    if name not in MEANINGS:
        return []
    return [{"condition": name, "means": MEANINGS[name], "see also": _find_model(name)}]


def _find_claims(name: str) -> dict[str, Any]:
    """Return the rows of the claims with this id or last part, both built in and in the conformance suites, or {}."""
    if not name.rpartition(".")[2].isidentifier():  # it is no id, and building the suites takes time
        return {}
    registry = registry_of(())
    rows = [
        {**row, **_claim_in_guide(registry.claim(row["claim"]), registry)}
        for row in LISTS["claims"]([])
        if ids_matching(name, [row["claim"]])
    ]
    for suite in all_suites().values():
        claims = LISTS["claims"]([f"{suite.reference}@{suite.name}"])
        rows += [{**row, "suite": suite.name, "causes": []} for row in claims if ids_matching(name, [row["claim"]])]
    return {"claims": rows} if rows else {}


def _claim_in_guide(claim: Claim, registry: Registry) -> dict[str, Any]:
    system = registry.system_of(claim)
    section = section_of_system(system)
    # A source in the guide is more exact than the place of the system.
    place = section.place if section and not claim.source.startswith("guide") else ""
    return {
        "system": system,
        "source": claim.source,
        "in the guide": place,
        "finding": _findings([claim]).get(claim.id, ""),
        "causes": _causes([claim], ()),
    }


def _system_in_guide(system: str, registry: Registry) -> dict[str, Any]:
    section = section_of_system(system)
    if section is None:
        return {}
    claims = registry.claims_of(system)
    return {
        "in the guide": section.place,
        "means": section.summary,
        "findings": _findings(claims),
        "causes": _causes(claims, [system]),
    }


def _section(section: Section, registry: Registry) -> dict[str, Any]:
    chapter = [each for each in SECTIONS if each.chapter == section.chapter]
    parts = chapter if section is chapter[0] else [section]
    systems = [name for each in parts for name in each.selects if name in registry.systems]
    claims = registry.select(section.selects)
    return {
        "term": section.terms[0],
        "in the guide": section.place,
        "means": section.summary,
        "systems": systems,
        "findings": _findings(claims),
        "causes": _causes(claims, systems),
        "see also": [each.terms[0] for each in chapter if each is not section],
        "to test it": f"upheld verify {' '.join(section.selects)}",
    }


def _findings(claims: Iterable[Claim]) -> dict[str, str]:
    """Return the summaries of each claim's known causes, by id."""
    summaries = {claim.id: [each.summary for each in all_causes() if claim.id in each.claims] for claim in claims}
    return {name: " ".join(sentences) for name, sentences in summaries.items() if sentences}


def _causes(claims: Iterable[Claim], systems: Collection[str]) -> list[Cause]:
    """Return the known causes that refute one of the claims or belong to one of the systems."""
    names = {claim.id for claim in claims}
    return [each for each in all_causes() if each.system in systems or names.intersection(each.claims)]


def _facts(row: dict[str, Any]) -> dict[str, list[str]]:
    """Return the lines of a row by heading. The causes stand for the findings, which only repeat their summaries."""
    facts = {
        LABELS.get(key, key): [format_cell(value)]
        for key, value in row.items()
        if value and key not in {"finding", "findings", "causes", "members"}
    }
    facts |= {member: [description] for member, description in row.get("members", {}).items()}
    for cause in row.get("causes", ()):
        lines = facts.setdefault(KIND_NAMES[cause.kind], [])
        if "claim" in row:
            lines += [cause.summary, cause.explanation, cause.command]
        elif cause.results:
            lines.append(f"{cause.summary} ({cause.claims[0]})")
        else:
            lines.append(f"{cause.summary} ({NOT_SIMULATED})")
    return facts


def _model(name: str) -> dict[str, Any]:
    model = consistency(name)
    return {
        "consistency": model.id,
        "promises": model.description,
        "demands": [f"{axiom}: {AXIOMS[axiom].description} [{AXIOMS[axiom].formula}]" for axiom in model.axioms],
        "implies": [other for other in MODELS if other in weaker(name)],
        "is implied by": [other for other in MODELS if other in stronger(name)],
        "is refuted by": list(refuting(name)),
        "decided by": model.checker,
        "cost": model.cost,
        "assumes": list(model.assumes),
        "source": model.source,
    }


def _causal(name: str) -> dict[str, Any]:
    """Describe the disjunction of causal memory and causal convergence, with the fields of a model."""
    memory = _model(MEMORY)
    convergence = _model(CONVERGENCE)
    stronger = [MEMORY, CONVERGENCE, *convergence["is implied by"], *memory["is implied by"]]
    return {
        "consistency": name,
        "promises": f"{MEMORY} or {CONVERGENCE} holds; to require all variants, check 'causal.*'",
        "demands": [f"either {MEMORY}: {memory['promises']}", f"or {CONVERGENCE}: {convergence['promises']}"],
        "implies": [each for each in memory["implies"] if each in convergence["implies"]],
        "is implied by": list(dict.fromkeys(stronger)),
        "is refuted by": [each for each in memory["is refuted by"] if each in convergence["is refuted by"]],
        "decided by": f"{memory['decided by']}, {convergence['decided by']}",
        "cost": "that of checking its variants",
        "assumes": convergence["assumes"],
        "source": "Bouajjani, Enea, Guerraoui and Hamza, On Verifying Causal Consistency, 2017",
    }


def _anomaly(name: str) -> dict[str, Any]:
    kind = ANOMALIES[name]
    return {
        "anomaly": kind.name,
        "means": kind.description,
        "shape": kind.shape,
        "refutes": [model for model in MODELS if name in refuting(model)],
    }


def _lines(value: Any) -> list[str]:
    """Format a value with one sentence per line, or names on one line. Formulas appear only in `--json`."""
    if not isinstance(value, list):
        return [value]
    return [each.partition(" [")[0] for each in value] if any(" " in each for each in value) else [", ".join(value)]
