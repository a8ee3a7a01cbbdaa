"""Running a conformance suite: selecting its claims, and testing those that apply."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

import msgspec

from ..checkers.verdict import most_severe_name
from ..harness.campaigns.options import Options
from ..harness.modules import program_of, split_origin
from ..harness.programs.bridge.executable import find_executable
from ..histories.errors import UsageError, no_such
from ..histories.truth import require_upheld
from ..platforms import shell
from .applicability import NotApplicable
from .claim import Claim, ids_matching
from .code_coverage import CodeCoverage
from .conformance.exceptions import exception_claim
from .conformance.suite import TIERS, SuiteClaim, tier_of
from .registry import Registry, load
from .results import ClaimResult, DistinctResult, ExceptionResult, GroupResult, explain_claims
from .verification import check_fault_budget, verify_claims


class SuiteResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a conformance suite.

    Attributes:
        suite: The name of the suite.
        implementation: The file or module of the implementation, followed by `:Name` if it was named, or its command.
        verdict: The most severe verdict of the claims. It is undecided if a claim that was asked for does not apply.
        claims: The results of the claims that apply. Refuted claims come first, in the order of `failures`.
        tiers: The tier of each of these claims.
        not_applicable: The selected claims that do not apply.
        skipped: The ids of the claims that the options left out.
        notes: The kinds of note that each tested white-box claim rests on.
        groups: The statistics of each run group.
        code: The functions and lines of the implementation that no run executed, or None for a built-in one.
        is_log: Whether the implementation uses the log interface, so that upheld derives its notes.
        is_program: Whether the implementation is a program, given with `--bin`.
        has_goroutines: Whether that program is a Go node with goroutines.
        failures: The distinct failures in the order in which they were found, known ones last.
        known_absent: The known failures that did not occur.
        remarks: What the implementation or the suite adds to the verdict.
        is_lab: Whether the implementation is a solution of the Raft lab.
        exceptions: The exceptions in nodes and clients, whichever claims were tested.
    """

    suite: str
    implementation: str
    verdict: str
    claims: list[ClaimResult]
    tiers: dict[str, str]
    not_applicable: list[NotApplicable]
    skipped: list[str]
    notes: dict[str, tuple[str, ...]] = {}
    groups: list[GroupResult] = []
    code: CodeCoverage | None = None
    is_log: bool = False
    is_program: bool = False
    has_goroutines: bool = False
    failures: list[DistinctResult] = []
    known_absent: list[str] = []
    remarks: tuple[str, ...] = ()
    is_lab: bool = False
    exceptions: list[ExceptionResult] = []

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        untested = [each.reason for each in self.not_applicable if each.is_undecided]
        return require_upheld(self.verdict, *explain_claims(self.claims, self.verdict), *untested)


def run_suite(
    origin: str, options: Options, *, only: Collection[str] = (), skip: Collection[str] = (), tier: str | None = None
) -> SuiteResult:
    """Test an implementation against a suite.

    Args:
        origin: The implementation and the suite, from `loading.suite_origin`.
        options: How to run. `options.runs` is the number of conclusive runs that a claim needs.
        only: The claims to test, by id, by the last part of the id or by a pattern. Default: all.
        skip: The claims to leave out, named in the same way.
        tier: The only tier to test. With `white-box`, a missing note makes the verdict undecided.

    Raises:
        UsageError: The implementation cannot be loaded, or a claim, tier, mutant or fault is unknown.
    """
    if tier not in {None, *TIERS}:
        raise no_such("tier", str(tier), TIERS)
    registry = Registry((load(origin),))
    system, everything = registry.system(origin), registry.select()
    system.variant(options.variant, options.mutants)
    check_fault_budget(system, options)
    named, left_out = _matching(only, everything), _matching(skip, everything)
    selected = [claim for claim in everything if claim.id not in left_out and tier in {None, tier_of(claim)}]
    if conflicts := named - {claim.id for claim in selected}:
        raise UsageError(f"{min(conflicts)} is asked for, but the tier or the skipped claims leave it out")
    selected = [claim for claim in selected if not named or claim.id in named]
    if not selected:
        raise UsageError("the options leave no claim to test")
    if exception_claim(claim for claim in everything if claim.id in left_out):
        options = replace(options, accept=(*options.accept, "panic"))
    options = replace(options, records_lines=True)
    result = verify_claims(selected, registry, options, groups_failures=True, saves_each_claim=bool(named))
    rows, others = result.claims, result.not_applicable
    applicable = [registry.claim(row.id) for row in rows]
    of_tier = {
        claim.id
        for claim in selected
        if tier and isinstance(claim, SuiteClaim) and claim.notes and not claim.is_optional
    }
    # A pattern does not insist on a claim that takes only the runs that happen to occur.
    optional = {claim.id for claim in selected if isinstance(claim, SuiteClaim) and claim.without_runs}
    exact = _matching([name for name in only if set(name).isdisjoint("*?[")], everything)
    requested = (named - optional) | exact
    lacks_requested = any(
        each.is_undecided or each.id in requested or (each.id in of_tier and each.missing_notes) for each in others
    )
    leading = [each.claim for each in result.failures if not each.is_known]
    (source, suffix), program = split_origin(origin), program_of(origin)
    name, _, suite = suffix.partition("@")
    verdicts = [row.verdict for row in rows if row.required]
    return SuiteResult(
        suite=suite,
        implementation=shell.join(program.command) if program else source + name,
        verdict=most_severe_name([*verdicts, *(["undecided"] if lacks_requested or not verdicts else [])]),
        claims=sorted(rows, key=lambda row: (row.verdict != "refuted", [*leading, row.id].index(row.id))),
        tiers={claim.id: tier_of(claim) for claim in applicable},
        not_applicable=others,
        skipped=[claim.id for claim in everything if claim not in selected],
        notes={claim.id: claim.notes for claim in applicable if isinstance(claim, SuiteClaim) and claim.notes},
        groups=result.groups,
        code=result.code,
        is_log=system.variant(options.variant).layer is not None,
        is_program=program is not None,
        has_goroutines=program is not None and find_executable(program).has_goroutines,
        failures=result.failures,
        known_absent=result.known_absent,
        exceptions=result.exceptions,
        remarks=system.remarks,
        is_lab=program is not None and find_executable(program).lab_folder is not None,
    )


def _matching(names: Collection[str], claims: Sequence[Claim]) -> set[str]:
    """Return the ids of the claims that the names select. Each name must select at least one."""
    ids, found = [claim.id for claim in claims], set[str]()
    for name in names:
        if not (matches := ids_matching(name, ids)):
            raise no_such("claim", name, ids)
        found.update(matches)
    return found
