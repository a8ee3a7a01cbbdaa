"""Selection of the findings with which `upheld verify` and its HTML report open.

Refuted claims about reference implementations are errors. Of the other refutations, there is one finding for each
topic of the guide and for each other system. All of them are taken from the verdicts of the run.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Final

from ..claims.cap.classes import CLAIM_PREFIX
from ..claims.claim import Claim
from ..claims.guide import FINDINGS
from ..claims.results import ClaimResult
from ..harness.system import AS_STATED
from .text import subject

OTHER_SYSTEMS_MAX: Final = 5
"""Maximum number of findings about systems that belong to no topic."""

SENTENCES_MAX: Final = 4
QUOTED_MAX: Final = 3
"""Limits of a short counterexample: its sentences, and the operations or notes that it quotes."""

VARIANTS: Final = {
    "reference": "an implementation that must satisfy every required claim; only its failures are errors",
    "as-written": "{code} as it stands, bugs included",
    "as-meant": "{code} with only its language-level mistakes fixed",
    "as-stated": "a literal reading that no implementation can guarantee, tested on the reference",
}
"""The meaning of each variant name; `code` is the code that the claims are about."""


@dataclass(frozen=True)
class Topic:
    """A subject of the guide that gets one finding.

    Attributes:
        chapter: The chapter of its claims.
        preferred: The claims whose counterexamples are the most instructive, best first. Any other refuted claim of the
            topic is the fallback.
        system: The only system of the chapter that belongs to the topic, or "" if all do.
    """

    chapter: str
    preferred: tuple[str, ...]
    system: str = ""

    def includes(self, row: ClaimResult) -> bool:
        return row.chapter == self.chapter and self.system in {"", row.system}


TOPICS: Final = (
    Topic("cap", ("feed.available", "bank.total", "feed.converges", "bank.linearizable")),
    Topic("consensus", ("raft.election_safety", "raft.leader_completeness", "raft.linearizable"), "raft-kv"),
    Topic("replication", ("profiles.converges", "catalog.prefix", "catalog.converges")),
    Topic("sharding", ("cache.even", "cache.rebalance_cost", "orders.durable")),
    Topic("convergence", ("chat.causal_order", "chat.clock_condition"), "chat"),
)


def leading_findings(results: Sequence[ClaimResult]) -> list[ClaimResult]:
    """Return a finding for each topic with a refuted claim, then for each other system. `failures` are not findings."""
    errors = failures(results)
    rows = [row for row in results if row not in errors]
    findings = [
        best
        for topic in TOPICS
        if (best := _best_refutation(filter(topic.includes, rows), topic.preferred)) is not None
    ]
    others = [row for row in rows if not any(topic.includes(row) for topic in TOPICS)]
    if findings:  # a claim about several systems would repeat one of its premises
        others = [row for row in others if row.system]
    by_system = ([row for row in others if row.system == name] for name in dict.fromkeys(row.system for row in others))
    other_findings = [best for each in by_system if (best := _best_refutation(each)) is not None]
    return findings + other_findings[:OTHER_SYSTEMS_MAX]


def findings_heading(results: Sequence[ClaimResult]) -> str:
    """Return the heading of the findings, which says whose they are."""
    findings = leading_findings(results)
    if not all(map(guide_finding, findings)):
        return "Findings that do not affect the exit status"
    statements = sum(row.variant == AS_STATED for row in findings)
    if statements == len(findings):
        return "Statements of the guide that do not hold as written"
    return "Errors in the guide's Go code and in its statements" if statements else "Bugs in the guide's Go code"


def guide_finding(row: ClaimResult) -> str:
    """Return the sentence for a result that refutes the guide's code or wording, or "" for any other result."""
    if row.verdict != "refuted" or row.variant == "reference" or row.id not in FINDINGS:
        return ""
    sentence = FINDINGS[row.id]
    if row.variant == "as-meant":
        return f"Even with its Go mistakes fixed, {sentence[0].lower()}{sentence[1:]}"
    return sentence


def _best_refutation(rows: Iterable[ClaimResult], preferred: Sequence[str] = ()) -> ClaimResult | None:
    """Prefer a bug in code to an overstated sentence, then the preferred claims, then replayable runs."""

    def rank(row: ClaimResult) -> tuple[object, ...]:
        position = preferred.index(row.id) if row.id in preferred else len(preferred)
        return row.variant == AS_STATED, position, not row.replay, failure_rank(row), row.variant != "as-written"

    return min((row for row in rows if row.verdict == "refuted"), key=rank, default=None)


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

    Quoted lines are indented, as in the full explanation.
    """
    lines = [line for piece in row.story for line in piece.split("\n") if line]
    sentences = list(takewhile(lambda line: line[0] != " ", lines))
    quoted = list(takewhile(lambda line: line[0] == " ", lines[len(sentences) :]))
    if not sentences:
        return lines[:QUOTED_MAX] or [row.reason]
    if len(sentences) > SENTENCES_MAX:
        sentences, quoted = sentences[:SENTENCES_MAX], []
    if len(quoted) > QUOTED_MAX:
        quoted = [*quoted[: QUOTED_MAX - 1], f"  ... and {len(quoted) - QUOTED_MAX + 1} more"]
    return [*sentences, *quoted]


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
    """Return whether any of the claims cites the guide, except the CAP claim that users' systems also get."""
    return any(claim.source.startswith("guide") and not claim.id.startswith(CLAIM_PREFIX) for claim in claims)


def other_variants_label(rows: Iterable[ClaimResult]) -> str:
    """Return the collective name of the variants other than the reference."""
    return "the guide's code" if cites_guide(rows) else "other variants"


def describe_variant(variant: str, claims: Iterable[Claim | ClaimResult]) -> str:
    """Return the meaning of a variant name in these claims, or "" for an unknown name."""
    code = "the guide's code" if cites_guide(claims) else "the code under test"
    return VARIANTS.get(variant, "").format(code=code)
