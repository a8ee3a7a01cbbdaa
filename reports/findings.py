"""Selection of the findings with which `upheld verify` and its HTML report open.

Refuted claims about reference implementations are errors. The other refutations are findings: one for each known
cause in the guide's systems, and one for the remaining refutations of each system.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Final

from ..claims.cap.classes import CLAIM_PREFIX
from ..claims.claim import Claim
from ..claims.guide_causes import Cause, all_causes, causes_of
from ..claims.results import ClaimResult
from ..harness.system import AS_STATED
from .text import subject

HEADINGS: Final = {
    "bug": "Bugs in the guide's Go code",
    "assumed": "Failures that depend on what the ports add",
    "not-promised": "Properties that the guide never promises",
    "literal": "Statements of the guide that do not hold if taken literally",
    "other": "Findings that do not affect the exit status",
}
"""The heading of each kind of finding, in the order in which they are shown."""

SENTENCES_MAX: Final = 4
QUOTED_MAX: Final = 4
"""Limits of a short counterexample: its sentences, and the operations or notes that it quotes."""

VARIANTS: Final = {
    "reference": "an implementation that must satisfy every required claim; only its failures are errors",
    "as-written": "{code} with nothing fixed",
    "as-meant": "{code} with only its language-level mistakes fixed",
    "as-stated": "a literal reading that no implementation can guarantee, tested on the reference",
}
"""The meaning of each variant name; `code` is the code that the claims are about."""


@dataclass(frozen=True)
class Finding:
    """Refutations that are reported together.

    Attributes:
        rows: The results, beginning with the one whose counterexample is shown.
        cause: Their known cause, or None if they only have their system in common.
    """

    rows: Sequence[ClaimResult]
    cause: Cause | None = None


def findings_by_kind(results: Sequence[ClaimResult]) -> dict[str, list[Finding]]:
    """Return the findings of each kind in `HEADINGS` that has any. `failures` are not findings."""
    errors = failures(results)
    refuted = [row for row in results if row.verdict == "refuted" and row not in errors]
    findings: dict[str, list[Finding]] = {kind: [] for kind in HEADINGS}

    explained = {(row.id, row.variant): row for row in refuted if known_cause(row)}
    for cause in all_causes():
        if rows := [explained[pair] for pair in cause.pairs if pair in explained]:
            findings[cause.kind].append(Finding(rows, cause))

    others = [row for row in refuted if not known_cause(row)]
    for system in dict.fromkeys(row.system for row in others):
        rows = [row for row in others if row.system == system]
        findings["other"].append(Finding(sorted(rows, key=_finding_rank)))
    return {kind: found for kind, found in findings.items() if found}


def _finding_rank(row: ClaimResult) -> tuple[object, ...]:
    """Prefer a failure of code to a literal reading, and then replayable runs."""
    return row.variant == AS_STATED, not row.replay, failure_rank(row), row.variant != "as-written"


def known_cause(row: ClaimResult) -> Cause | None:
    """Return the cause of a refutation about the guide, or None for any other result.

    A port's cause describes its stored run. A newly drawn run, as with `--faults`, may fail for another reason.
    """
    is_new_run = "failed_in_run" in row.evidence and row.variant != AS_STATED
    if row.verdict != "refuted" or is_new_run:
        return None
    return causes_of(row.id).get(row.variant)


def unsimulated_bugs(bugs: Sequence[Finding]) -> list[Cause]:
    """Return the bugs that no stored run shows, in the systems that have these bugs."""
    systems = {each.rows[0].system for each in bugs}
    return [cause for cause in all_causes() if not cause.results and cause.system in systems]


def guide_finding(row: ClaimResult) -> str:
    """Return the summary of a result's known cause, or "" if it has none."""
    cause = known_cause(row)
    return cause.summary if cause else ""


def violation(row: ClaimResult) -> str:
    """Return a sentence about a refuted claim: the guide's finding, or else who violates which claim."""
    if sentence := guide_finding(row):
        return sentence
    if row.variant == AS_STATED:
        return f"{row.id} is too strong as stated ({row.system or 'a'} reference violates it)"
    return f"{subject(row.system or 'the code', row.variant, ())} violates {row.id}"


def reproduce_command(row: ClaimResult) -> str:
    """Return the command that reproduces a refutation without a saved run, or "" for a user's claim."""
    is_built_in = row.source.startswith("guide")
    return f"upheld verify {row.id} --variant {row.variant} --details" if is_built_in else ""


def short_counterexample(row: ClaimResult) -> list[str]:
    """Return the start of the explanation: its first sentences, and the first lines that they quote.

    Quoted lines are indented, as in the full explanation. A second list follows if the next sentence introduces one.
    """
    lines = [line for piece in row.story for line in piece.split("\n") if line]
    sentences = list(takewhile(lambda line: line[0] != " ", lines))
    quoted = list(takewhile(lambda line: line[0] == " ", lines[len(sentences) :]))
    if not sentences:
        return lines[:QUOTED_MAX] or [row.reason]
    if len(sentences) > SENTENCES_MAX:
        sentences, quoted = sentences[:SENTENCES_MAX], []
    shown = [*sentences, *_shorten(quoted)]
    rest = lines[len(sentences) + len(quoted) :]
    if quoted and rest and rest[0].endswith(":"):
        shown += [rest[0], *_shorten(list(takewhile(lambda line: line[0] == " ", rest[1:])))]
    return shown


def _shorten(quoted: list[str]) -> list[str]:
    if len(quoted) <= QUOTED_MAX:
        return quoted
    return [*quoted[: QUOTED_MAX - 1], f"  ... and {len(quoted) - QUOTED_MAX + 1} more"]


def failure_rank(row: ClaimResult) -> tuple[bool, int]:
    """Return a sort key that puts failures with an explanation first, and among them the most specific."""
    return not row.story, row.vagueness


def failures(results: Iterable[ClaimResult]) -> list[ClaimResult]:
    """Return the required claims that a reference implementation violates."""
    return [row for row in results if row.variant == "reference" and row.required and row.verdict == "refuted"]


def undecided_references(results: Iterable[ClaimResult]) -> list[tuple[str, list[ClaimResult]]]:
    """Return the undecided required claims about references, grouped by reason, largest group first."""
    rows = [row for row in results if row.variant == "reference" and row.required and row.verdict == "undecided"]
    return sorted(group_by_reason(rows).items(), key=lambda each: -len(each[1]))


def group_by_reason(rows: Iterable[ClaimResult]) -> dict[str, list[ClaimResult]]:
    """Group rows by their reason."""
    groups: dict[str, list[ClaimResult]] = {}
    for row in rows:
        groups.setdefault(row.reason, []).append(row)
    return groups


def cites_guide(claims: Iterable[Claim | ClaimResult]) -> bool:
    """Return whether any of the claims is about the guide, except the CAP claim that users' systems also get."""
    return any(
        claim.source.startswith("guide") or causes_of(claim.id)
        for claim in claims
        if not claim.id.startswith(CLAIM_PREFIX)
    )


def other_variants_label(rows: Iterable[ClaimResult]) -> str:
    """Return the collective name of the variants other than the reference."""
    return "ports of the guide's code" if cites_guide(rows) else "other variants"


def describe_variant(variant: str, claims: Iterable[Claim | ClaimResult]) -> str:
    """Return the meaning of a variant name in these claims, or "" for an unknown name."""
    code = "a port of the guide's code" if cites_guide(claims) else "the code under test"
    return VARIANTS.get(variant, "").format(code=code)
