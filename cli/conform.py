"""`upheld conform`: runs a conformance suite against a user's implementation.

With `--json`, it prints a `SuiteResult`. Its `claims`, `groups`, `code`, `exceptions`, `failures` and `known_absent`
are as for `run`, and so is the field `histories` that `--histories` adds. Its `not_applicable` has a `NotApplicable`
for each claim that could not be tested. In pytest, its fields are attributes of the result.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import Annotated

lazy from msgspec.structs import asdict

from .campaigns import CAMPAIGN_USES, CampaignOptions, KnownOption, conclude, show_extra_runs, show_unreached_code
from .kept_histories import HistoriesOption, open_histories, report_histories
from .options import name_completer
from .output import Output, print_error
from .parameters import Argument, Option
from .shared_options import SharedOptions, Use, takes_shared_options
from .status import Status
lazy from ..claims.applicability import find_not_applicable
lazy from ..claims.claim import Claim
lazy from ..claims.conformance.catalog import suite_named
lazy from ..claims.conformance.loading import program_origin, skeleton_hint, suite_origin
lazy from ..claims.results import SystemResult
lazy from ..claims.suite_runs import run_suite
lazy from ..histories.errors import UsageError
lazy from ..histories.text import as_names
lazy from ..reports.conformance import render_suite
lazy from ..reports.diagnosis import add_diagnosis, without_exceptions
lazy from ..reports.tables import claims_table


@takes_shared_options(
    runs=Use("Counts the conclusive runs of each claim. Default: set by the suite."),
    keep_going=Use("A refuted claim gets all its runs."),
    **CAMPAIGN_USES,
)
def conform(
    output: Output,
    suite: Annotated[
        str, Argument(autocompletion=name_completer("suites"), help="Suite to run; see `upheld list suites`.")
    ],
    source: Annotated[
        str | None,
        Argument(
            metavar="FILE[:NAME]", help="Python file or module with your implementation. NAME picks one of several."
        ),
    ] = None,
    *,
    command: Annotated[
        str | None,
        Option(
            "--bin",
            metavar="COMMAND",
            help="Program in any language: a file, a quoted command or a Go package. Dask workers need it at the same path.",
        ),
    ] = None,
    lab: Annotated[
        list[str] | None,
        Option(metavar="NAME=VALUE", help="Timeout or field of a 6.5840 lab, such as heartbeat=100ms. Repeatable."),
    ] = None,
    reference: Annotated[bool, Option("--reference", help="Test upheld's own implementation instead.")] = False,
    tier: Annotated[
        str | None, Option(help="Test only the black-box or the white-box tier. A missing note is then undecided.")
    ] = None,
    claim: Annotated[
        list[str] | None, Option(help="Test only this claim: an id, its last part or a pattern. Repeatable.")
    ] = None,
    skip: Annotated[list[str] | None, Option(metavar="CLAIM", help="Leave out this claim. Repeatable.")] = None,
    nodes: Annotated[int | None, Option(min=1, help="Cluster size. Default: random for each run.")] = None,
    mutant: Annotated[str | None, Option(metavar="A+B", help="Mutants (planted bugs) to apply.")] = None,
    exitfirst: Annotated[bool, Option("--exitfirst", "-x", help="Stop after the first failure is explained.")] = False,
    known: KnownOption = None,
    histories: HistoriesOption = None,
    options: CampaignOptions,
    shared: SharedOptions,
) -> Status:
    """Run a conformance suite on your Raft, Paxos, store or CRDT.

    The black-box tier needs only the client protocol. The white-box tier checks internal invariants from notes that your
    nodes record. A claim that lacks a note or a feature is not applicable, and does not affect the exit status.

    `upheld examples` writes a skeleton for each suite, and the hosts for programs in other languages.

    The suite runs until every claim has a verdict, or until two runs hang or kill their process. It makes more runs
    than --runs until every kind of fault has had an effect.

    Failing runs are grouped by their first violation. The first failure is shrunk and printed when it is found. Unless
    you pass --seed, the saved failures of the implementation are tried first.

    Exits with 0 if every applicable claim is upheld, 1 if one is refuted and 3 if one is undecided. If --claim or
    --tier leaves out no_exceptions, an exception makes the other claims undecided, unless you pass --skip
    no_exceptions. Notes are looked for in the first 20 runs; if one of those is killed, their claims are
    undecided.
    """
    chosen = suite_named(suite)
    if reference and source:
        raise UsageError(f"pass either {source} or --reference, not both")
    if command is not None and (reference or source):
        raise UsageError(f"pass either {source or '--reference'} or --bin, not both; quote a command with arguments")
    if not (reference or source) and command is None:
        raise UsageError(
            f"name the file with your implementation, or pass --reference or --bin COMMAND; {skeleton_hint(chosen)}"
        )
    if command is not None:
        origin = program_origin(chosen, command, lab_options=lab or ())
    elif lab:
        raise UsageError("--lab needs the folder of a Raft lab, as in --bin src/raft")
    else:
        origin = suite_origin(chosen, source or chosen.reference)
    mutants = mutant.split("+") if mutant else []
    with output.progress(f"running the suite {suite}") as line:
        history_folder = open_histories(histories)
        settings = options.to_options(
            output,
            shared,
            line,
            mutants=mutants,
            nodes=nodes,
            exits_first=exitfirst,
            known=as_names(known or ()),
            histories=history_folder,
            tries_saved=output.seed is None,
        )
        result = run_suite(origin, settings, only=claim or (), skip=skip or (), tier=tier)
    output.show(lambda: render_suite(result, has_details=options.details))
    if options.details or result.verdict != "refuted":
        show_extra_runs(output, result.groups, shared)
    if options.details:
        rows = without_exceptions(result.claims)
        first = next((row for row in rows if row.verdict == "refuted"), None)
        output.show(lambda: claims_table(rows, mutants, explained=first))
        show_unreached_code(output, result.code)
    fields = asdict(result) | report_histories(output, history_folder)
    return conclude(output, [result.verdict], fields)


def report_not_applicable(result: SystemResult, named: Collection[str]) -> None:
    """Name the claims that do not apply, for `upheld run FILE@SUITE` and `upheld verify FILE@SUITE`.

    Raises:
        UsageError: Nothing is refuted, and none of the claims applies, or one whose id is among `named` does not, or
            it is unknown whether one applies.
    """
    others, is_refuted = result.not_applicable, any(row.verdict == "refuted" for row in result.claims)
    for each in others:
        if not is_refuted and (each.is_undecided or each.id in named or not result.claims):
            raise UsageError(add_diagnosis(f"{each.id} is not applicable; {each.reason}", result))
    if others:
        print_error(f"not applicable: {', '.join(each.id for each in others)}", prefix="note")


def require_features(claims: Sequence[Claim], named: Collection[str]) -> None:
    """Raise a UsageError if a claim whose id is among `named` needs a feature that the implementation lacks."""
    for each in find_not_applicable(claims, ()).values():
        if each.id in named:
            raise UsageError(f"{each.id} is not applicable; {each.reason}")
