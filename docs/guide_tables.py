"""Generates the parts of the pages on the guide that come from the claims and from `claims/guide_causes.toml`.

Unlike the pages of `reference.py`, these parts are stored in the Markdown files, so that they can be read without
building the site. A part lies between `<!-- generated: KIND [ARGUMENT] -->` and `<!-- end -->`, and `GENERATORS` has
the kinds. `tests/claims/test_guide_pages.py` fails if a part is stale, and updates it with `--rewrite`.
"""

from __future__ import annotations

import fnmatch
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Final

from upheld.checkers.traces.refines import mappings_of
from upheld.claims.claim import Claim, Trials
from upheld.claims.conformance.catalog import all_suites
from upheld.claims.guide import CHAPTERS, OVERSTATEMENTS, SECTIONS, Section, section_named, section_of_system
from upheld.claims.guide_causes import KIND_NAMES, NOT_SIMULATED, Cause, all_causes, causes_of
from upheld.claims.registry import open_registry
from upheld.specs.protocols.registry import PROTOCOL_MODULES, specification

ROOT: Final = Path(__file__).resolve().parents[1]

REGISTRY: Final = open_registry()

PART: Final = re.compile(r"(?P<start><!-- generated: (?P<words>[^\n]*) -->\n).*?(?=<!-- end -->)", re.DOTALL)

SUITES: Final = {
    "feed": "available-store",
    "bank": "linearizable-store",
    "raft-kv": "raft",
    "paxos": "paxos",
    "multipaxos": "multi-paxos",
    "catalog": "primary-backup",
    "profiles": "available-store",
    "quorum": "quorum-store",
    "orders": "sharded-store",
    "cache": "partitioning",
    "transactions": "transactions",
    "txn-rc": "transactions",
    "txn-si": "transactions",
    "directory": "sharded-store",
    "chat": "causal-broadcast",
    "crdts": "crdt-*",
}
"""The suite, or the pattern of the suites, for implementations of each system's kind."""


def regenerate(page: str) -> str:
    """Return the text of a page with all its generated parts up to date."""

    def generate(part: re.Match[str]) -> str:
        kind, *arguments = part["words"].split()
        return f"{part['start']}\n{GENERATORS[kind](*arguments)}\n\n"

    return PART.sub(generate, page)


def format_system(name: str) -> str:
    """Return a list of a system's source files, specifications, counts and suite."""
    system = REGISTRY.system(name)
    lines = []
    for variant_name, variant in system.variants.items():
        path = variant.nodes.__module__.removeprefix("upheld.").replace(".", "/")
        lines.append(f"- `{name}`, variant `{variant_name}`: `{path}.py`")

    claims = [claim for claim in REGISTRY.claims_of(name) if REGISTRY.is_about(claim, "reference")]
    mutants = system.variant("reference").mutants
    assert fnmatch.filter(all_suites(), SUITES[name]), f"there is no suite {SUITES[name]}"
    lines.append(f"- Claims: {len(claims)}, listed by `upheld list claims {name}`. Mutants: {len(mutants)}.")
    lines += [format_specification(each) for each in specifications_of(name)]
    lines.append(f"- [Suite](../conformance.md) for your own: `{SUITES[name]}`.")
    return "\n".join(lines)


def format_specification(name: str) -> str:
    """Return a list item with the files of a specification, and the command that model-checks it."""
    module = PROTOCOL_MODULES[name]
    python = f"specs/protocols/{module}.py"
    tla = f"specs/tla/{module.title().replace('_', '')}.tla"
    assert (ROOT / tla).is_file(), f"there is no file {tla}"
    return f"- Specification: `{python}` and `{tla}`; run `upheld spec explore {name}`."


def format_claims(term: str) -> str:
    """Return a table of the claims that the references of a section satisfy."""
    claims = [claim for claim in claims_in(term) if REGISTRY.is_about(claim, "reference")]
    return format_table(("Claim", "What is verified"), [(f"`{claim.id}`", claim.statement) for claim in claims])


def format_experiments() -> str:
    """Return the sentences that say which systems have a CAP experiment."""
    untested = ", ".join(f"`{name}`" for name in REGISTRY.systems if f"cap.experiment.{name}" not in REGISTRY.claims)
    return (
        "The claim `cap.experiment.NAME` runs the experiment on one system, and `cap.experiment` combines them.\n"
        f"It [does not apply](sharding.md#transactions-across-shards) to these systems: {untested}."
    )


def format_causes(system: str) -> str:
    """Return a table of the bugs in the guide's code for a system, and one of the other failures of its ports."""
    bugs, others = [], []
    for cause in all_causes():
        if cause.system != system:
            continue
        function = f"`{cause.function}`"
        if cause.kind == "bug":
            bugs.append((function, f"**{cause.summary}** {cause.details}", cause.fix, format_results(cause)))
        else:
            problem = f"*{KIND_NAMES[cause.kind].capitalize()}.* {cause.summary} {cause.details}"
            others.append((function, problem, cause.fix, format_results(cause)))
    parts = [format_table(("In", "Bug", "Fix", "Shown by"), bugs)] if bugs else []
    if others:
        parts.append("These failures are not bugs of the guide:")
        parts.append(format_table(("In", "Cause", "Fix", "Shown by"), others))
    return "\n\n".join(parts)


def format_results(cause: Cause) -> str:
    """Return the command that shows a cause, and the other claims that it refutes."""
    if not cause.results:
        return NOT_SIMULATED
    others = ", ".join(f"`{claim}`" for claim in cause.claims[1:])
    return f"`{cause.command}`; also {others}" if others else f"`{cause.command}`"


def format_bug_list() -> str:
    """Return the number of the guide's bugs, and a list of them by chapter."""
    bugs = [cause for cause in all_causes() if cause.kind == "bug"]
    found = sum(bool(cause.results) for cause in bugs)
    lines = [
        f"`upheld verify` finds {found} bugs. The list has {len(bugs) - found} more that the simulation does not show.",
        "",
    ]
    for name in CHAPTERS:
        chapter = section_named(name)
        own = [cause for cause in bugs if section_of_system(cause.system).chapter == chapter.chapter]
        lines.append(f"- [{chapter.title}]({name}.md){'' if own else ': none.'}")
        for cause in own:
            label = "" if cause.results else f" ({NOT_SIMULATED.capitalize()}.)"
            lines.append(f"    - {cause.summary}{label}")
    return "\n".join(lines)


def format_overstatements() -> str:
    """Return a table of the statements that do not hold even for correct code."""
    rows = []
    for name, words in OVERSTATEMENTS.items():
        chapter = REGISTRY.claim(name).chapter
        quotation = f'"{words}" ([chapter {section_of(REGISTRY.claim(name)).chapter}]({chapter}.md))'
        cause = causes_of(name)["as-stated"]
        rows.append((quotation, f"{cause.summary} {cause.details}", format_results(cause)))
    return format_table(("The guide says", "What happens", "Command"), rows)


GENERATORS: Final[Mapping[str, Callable[..., str]]] = {
    "system": format_system,
    "claims": format_claims,
    "experiments": format_experiments,
    "causes": format_causes,
    "bugs": format_bug_list,
    "overstatements": format_overstatements,
}


def claims_in(term: str) -> list[Claim]:
    """Return the claims of the section with this term."""
    section = section_named(term)
    assert section is not None, f"no section of claims/guide.py has the term {term}"
    return claims_by_section()[section]


@cache
def claims_by_section() -> Mapping[Section, list[Claim]]:
    claims = defaultdict(list)
    for claim in REGISTRY.claims.values():
        claims[section_of(claim)].append(claim)
    return claims


def section_of(claim: Claim) -> Section:
    """Return the section that names the claim, or else its system within its chapter, or else its chapter."""
    for section in SECTIONS:
        if claim.id in section.selects:
            return section
    chapter = section_named(claim.chapter)
    assert chapter is not None, f"claims/guide.py has no chapter {claim.chapter}"
    section = section_of_system(REGISTRY.system_of(claim))
    if section is not None and section.chapter == chapter.chapter:
        return section
    return chapter


def specifications_of(system: str) -> Iterator[str]:
    """Yield the specifications against which the runs of a system are validated."""
    names = {specification(name).protocol: name for name in PROTOCOL_MODULES}
    for claim in REGISTRY.claims_of(system):
        if isinstance(claim.by, Trials):
            for mapping in mappings_of(claim.by.checker):
                yield names[type(mapping.protocol)]


def format_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [header, ["---"] * len(header), *rows]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
