"""The definition of a conformance suite, and the parts that the suites for nodes share."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, Final

from ...harness.campaigns.notes import NeededNotes
from ...harness.faults.service_partitions import SERVICE_PARTITION
from ...harness.system import Budget, ClientFactory, System, Variant, Workload
from ...histories.errors import UsageError, no_such
from ...impl.conformance.log.core import LogCore
from ...impl.sequential import SequentialNode
from ..claim import Claim
from .implementation import Implementation
lazy from ...harness.programs.bridge.connection import Connection
lazy from ...harness.services.description.definition import Service

TIERS: Final = ("black-box", "white-box")

HANDLER_RACES: Final = "races inside a handler"

ELECTION_NOTES: Final = frozenset({"leads", "voted", "restored", "term"})
"""The kinds of note that nodes record whether or not they serve clients."""

SERVICE_SUITES: Final = (
    "linearizable-store",
    "primary-backup",
    "quorum-store",
    "available-store",
    "sharded-store",
    "transactions",
    "raft",
    "multi-paxos",
)
"""The suites that take a service."""


@dataclass(frozen=True, kw_only=True)
class SuiteClaim(Claim):
    """A claim of a suite. It is in the white-box tier if it needs notes, and otherwise in the black-box tier.

    Attributes:
        notes: The kinds of note that the checker needs. The claim is not applicable unless the nodes record all of them.
        is_optional: Whether the white-box tier can pass without these notes.
        not_applicable: Why the claim does not apply to the implementation and what would enable it, or "" if it applies.
        without_runs: If set, the claim takes the conclusive runs that happen to occur. This is why it does not apply if
            there is none.
        forbids_only_mistakes: Whether the claim about exceptions allows those that faults cause in correct code.
        has_no_requests: Whether the nodes are known to serve no request, and the claim is tested all the same.
        describe_missing: Returns the remedy for missing kinds of note, if the user does not record them directly.
    """

    chapter: str = "conformance"
    variants: tuple[str, ...] = ("reference",)
    notes: tuple[str, ...] = ()
    is_optional: bool = False
    not_applicable: str = ""
    without_runs: str = ""
    forbids_only_mistakes: bool = False
    has_no_requests: bool = False
    describe_missing: Callable[[Sequence[str]], str] | None = None

    def in_chapter(self, chapter: str, **changes: Any) -> Claim:
        """Return this claim as one about the built-in system of a chapter, with some fields changed."""
        definition: dict[str, Any] = {each.name: getattr(self, each.name) for each in fields(Claim)}
        definition.update(changes, chapter=chapter)
        return Claim(**definition)


def needed_notes(claim: Claim) -> NeededNotes:
    """Return the notes that a suite's claim needs, either for its checker or to show that a feature worked."""
    if not isinstance(claim, SuiteClaim):
        return ()
    return *((kind,) for kind in claim.notes), *(each.notes for each in claim.features if each.notes)


def needs_requests(claim: Claim) -> bool:
    """Return whether a claim is tested only if requests succeed. One that reads only the notes of elections is not."""
    if not isinstance(claim, SuiteClaim):
        return True
    return not (claim.has_no_requests or (claim.notes and ELECTION_NOTES.issuperset(claim.notes)))


def tier_of(claim: Claim) -> str:
    """Return the tier of a claim."""
    return TIERS[isinstance(claim, SuiteClaim) and bool(claim.notes)]


@dataclass(frozen=True, kw_only=True)
class Suite:
    """A conformance suite.

    Attributes:
        name: The name on the command line.
        summary: What the suite tests, as a noun phrase.
        page: The name of its page in `docs/suites`, without an extension.
        skeleton: The name of its skeleton in `examples/suites`, if that differs from `name`.
        reference: The built-in implementation, as `module:Name`.
        build: Takes the name of the system and the implementation. Returns the system, whose only variant is
            `reference`, and its claims. Claims that are easier to understand come first.
        takes: What an implementation is, for messages.
        is_implementation: Returns whether an object in the user's module could be the implementation.
        features: The description of each optional feature, by name.
        not_simulated: The main thing that the runs cannot show, for the output of a pass.
        not_tested_in_program: What the output of a program's pass names instead, if the suite simulates no cluster.
            If it is set, the pass of a Python implementation also omits what the runs did not reach.
        notes: The class of typed notes, whose methods a program calls by name.
        from_program: Returns the argument for `build` from a program. If None, the program hosts nodes.
        takes_log: Whether the nodes may be cores on the log interface.
    """

    name: str
    summary: str
    page: str
    skeleton: str = ""
    reference: str
    build: Callable[[str, Any], tuple[System, Sequence[SuiteClaim]]]
    takes: str = "a node class or an `upheld.conformance.Implementation`"
    is_implementation: Callable[[Any], bool] = field(default=lambda value: is_node_implementation(value))  # noqa: PLW0108  # defined below
    features: Mapping[str, str] = field(default_factory=dict)
    not_simulated: str = HANDLER_RACES
    not_tested_in_program: str = ""
    notes: type[Any] | None = None
    from_program: Callable[[Connection], Any] | None = None
    takes_log: bool = False

    def prepare(self, target: Any) -> Any:
        """Return the argument for `build`. A node class or a service becomes an `Implementation`.

        Raises:
            UsageError: `target` is not an implementation for this suite, or has an unknown feature.
        """
        if not self.is_implementation(target):
            name = getattr(target, "__name__", None) or f"an object of type {type(target).__name__}"
            raise UsageError(f"the suite {self.name} takes {self.takes}; {name} is not one")
        if not is_node_implementation(target):
            return target
        implementation = target if isinstance(target, Implementation) else Implementation(target)
        if isinstance(implementation.features, str):
            raise UsageError(f"features must be a collection of names, such as [{implementation.features!r}]")
        if isinstance(implementation.remarks, str):
            raise UsageError(f"remarks must be a tuple of sentences, such as ({implementation.remarks!r},)")
        if is_log_core(implementation) and not self.takes_log:
            raise UsageError(f"the suite {self.name} has no log interface; run the suite raft")
        for feature in sorted(set(implementation.features) - self.features.keys()):
            raise no_such("feature", feature, self.features, of=f"the suite {self.name}")
        return implementation


def is_node_implementation(value: Any) -> bool:
    """Return whether `value` is an `Implementation`, a node class or a service."""
    if not isinstance(value, type):
        return isinstance(value, Implementation | Service)
    return issubclass(value, SequentialNode) or (hasattr(value, "on_message") and not hasattr(value, "on_invoke"))


def is_log_core(implementation: Implementation) -> bool:
    """Return whether the implementation uses the log interface."""
    return isinstance(implementation.nodes, type) and issubclass(implementation.nodes, LogCore)


def needs_feature(implementation: Implementation, feature: str) -> str:
    """Return the `not_applicable` text of a claim that needs a feature."""
    return "" if feature in implementation.features else f'add "{feature}" to `features` if the nodes support it'


def system_of(  # the defaults of a suite
    name: str,
    implementation: Implementation,
    *,
    client: ClientFactory,
    workloads: Mapping[str, Workload],
    settings: Mapping[str, Any],
    budget: Budget,
    sizes: tuple[int, ...],
    runs: int = 60,
    duplicates_requests: bool = True,
    **options: Any,
) -> System:
    """Return the system of an implementation. The keywords are the suite's defaults; `options` go to `System`."""
    if implementation.services and "partition" in budget.faults:
        budget = replace(budget, faults=budget.faults | {SERVICE_PARTITION})
    variant = Variant(
        nodes=implementation.nodes,
        client=implementation.client or client,
        workloads=workloads,
        mutants=implementation.mutants,
        masks=implementation.masks,
        settings={**settings, **implementation.settings},
        ranges=implementation.ranges,
        runs=runs,
        operator=implementation.operator,
        services=implementation.services,
        duplicates_requests=duplicates_requests,
        checks_message_values=True,
        ordered_links=implementation.ordered_links,
    )
    return System(
        name=name,
        variants={"reference": variant},
        budget=implementation.budget or budget,
        sizes=implementation.sizes or sizes,
        remarks=tuple(implementation.remarks),
        **options,
    )
