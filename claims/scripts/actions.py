"""The actions of a system, and the form of their keys and arguments.

A system does not declare its actions, and many clients take an unknown one for another, or wait forever. Its workloads
plan every action that its claims cover, so a sample of their operations shows what a valid call looks like.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from ...harness.plan import Plan, PlannedOperation
from ...harness.randomness import SeededRng, stream
from ...harness.services.plans.workload import ServiceWorkload
from ...harness.simulator.client_session import resolve
from ...harness.system import Stage, Variant, Workload
from ...histories.errors import MalformedHistory, UsageError
from ...histories.values import Value, freeze, identity, normalize_numbers, thaw, to_json
from ...impl.node import SECOND
from .caching import memoize
from .updates import writes_of

SAMPLED_RUNS: Final = 24
"""The number of runs drawn from each workload. A run may leave out some actions."""

UNVALIDATED: Final = "If the system's client does accept this call, set validate_calls=False on the cluster"


@dataclass(frozen=True)
class Action:
    """What the sampled operations of one action have in common.

    Attributes:
        example: A call of the action, as Python source.
        key_types, argument_types: The types that occur, including that of None.
        lengths: The lengths of the arguments that are tuples of several fields.
        fields: The keys that all arguments have, if they are mappings.
    """

    example: str
    key_types: frozenset[type]
    argument_types: frozenset[type]
    lengths: frozenset[int]
    fields: frozenset[str]

    def bind(self, values: Sequence[Value]) -> tuple[Value, Value]:
        """Return the key and the argument for the values that follow the action in a call.

        Raises:
            UsageError: They do not have the form of the samples.
        """
        key: Value = None
        if self.key_types != {type(None)}:
            key, values = (values[0], values[1:]) if values else (None, ())
        elif len(values) == 2 and values[0] is None:  # the form of a plan
            values = values[1:]
        if len(values) > 1 and not self.lengths:
            raise self._error("has too many arguments")
        if not values and type(None) not in self.argument_types:
            raise self._error("lacks an argument")
        argument = tuple(values) if len(values) > 1 else next(iter(values), None)
        if problem := self._check_key(key) or self._check_argument(argument):
            raise self._error(problem)
        return key, argument

    def _check_key(self, key: Value) -> str:
        if type(key) in self.key_types:
            return ""
        if key is None:
            return "lacks a key"
        return f"needs a key of type {' or '.join(sorted(each.__name__ for each in self.key_types))}, got {key!r}"

    def _check_argument(self, argument: Value) -> str:
        if self.argument_types == {type(None)} and argument is not None:
            return "has too many arguments"
        if self.argument_types == {str} and not isinstance(argument, str):
            return f"needs a string as its argument, got {argument!r}"
        if self.argument_types == {tuple}:
            if self.lengths and not (isinstance(argument, tuple) and len(argument) in self.lengths):
                return f"needs {min(self.lengths)} values as its argument"
            if not self.lengths and not _is_nested(argument):
                return "needs a list of steps as its argument"
        if self.fields and not (isinstance(argument, Mapping) and self.fields.issubset(argument)):
            return f"needs a dictionary with {', '.join(sorted(self.fields))} as its argument"
        return ""

    def _error(self, problem: str) -> UsageError:
        return UsageError(f"the call {problem}; write it like {self.example}. {UNVALIDATED}")


def bind_call(actions: Mapping[str, Action], name: str, values: Sequence[Value]) -> tuple[Value, Value]:
    """Return the key and the argument of a call, or raise `UsageError` if no workload makes such a call."""
    if name not in actions:
        examples = ", ".join(each.example for each in actions.values())
        raise UsageError(f"the workloads have no action {name!r}; their calls look like {examples}. {UNVALIDATED}")
    return actions[name].bind(values)


def freeze_all(values: Sequence[Any]) -> list[Value]:
    """Return the arguments of a call as a history holds them, or raise `UsageError`."""
    try:
        # The checkers take 1.0 for 1, so the nodes must not be able to tell them apart.
        return [normalize_numbers(freeze(value)) for value in values]
    except MalformedHistory as error:
        raise UsageError(f"the key and argument of a call must be JSON values: {error}") from None


@memoize
def actions_of(variant: Variant, plan: Plan) -> Mapping[str, Action]:
    """Return the actions of a variant's workloads with the nodes and settings of a plan, sorted by name."""
    samples: defaultdict[str, list[PlannedOperation]] = defaultdict(list)
    for operation in sample_operations(variant.workloads.values(), stage_of(plan)):
        samples[operation.action].append(operation)
    return {name: _describe(name, samples[name]) for name in sorted(samples)}


def plans_all_calls(workload: Workload, plan: Plan) -> bool:
    """Return whether a workload has all actions of a plan, and all kinds of step in its transactions."""
    return _kinds_of(plan.operations) <= _kinds_of(sample_operations([workload], stage_of(plan)))


def unplanned_actions(workload: Workload, plan: Plan) -> set[str]:
    """Return the actions of a plan that a workload lacks. One without calls tests only notes, and so lacks none."""
    planned = _planned_actions(workload, stage_of(plan))
    return {each.action for each in plan.operations} - planned if planned else set()


def plans_calls(workload: Workload, plan: Plan) -> bool:
    """Return whether a workload makes any call with the nodes and settings of a plan."""
    return bool(_planned_actions(workload, stage_of(plan)))


@memoize
def _planned_actions(workload: Workload, stage: Stage) -> frozenset[str]:
    return frozenset(each.action for each in sample_operations([workload], stage))


def find_unplanned_repeat(workload: Workload, plan: Plan) -> str:
    """Return how a plan gives a key a value again although the workload does not, as in "1 twice", or ""."""
    repeats = _repeated_values(plan.operations)
    # The checker of a service tests its own preconditions.
    if not repeats or isinstance(workload, ServiceWorkload) or not plans_calls(workload, plan):
        return ""
    planned = _repeated_fields(workload, stage_of(plan))
    for field, value in repeats.items():
        if field in planned:
            continue
        if value is not None:
            return f"{to_json(value)} twice"
        if field.action not in unplanned_actions(workload, plan):  # another action may simply take no argument
            return "null, which also stands for a missing value"
    return ""


class _Field(NamedTuple):
    """A position in the argument of an action. A workload that writes null there may still keep other values unique."""

    action: str
    position: int
    is_null: bool


@memoize
def _repeated_fields(workload: Workload, stage: Stage) -> set[_Field]:
    return {field for run in _sample_runs(workload, stage) for field in _repeated_values(run)}


def _repeated_values(operations: Iterable[PlannedOperation]) -> dict[_Field, Value]:
    """Return a value that a key receives twice, by field: a name may repeat, and a price not. Each key begins with null."""
    seen: set[Hashable] = set()
    repeats: dict[_Field, Value] = {}
    for operation in operations:
        for key, written in writes_of(operation):
            for position, value in enumerate(written if isinstance(written, tuple) else [written]):
                write = identity((key, position, value))
                if value is None or write in seen:
                    repeats[_Field(operation.action, position, is_null=value is None)] = value
                seen.add(write)
    return repeats


def _kinds_of(operations: Iterable[PlannedOperation]) -> set[Value]:
    kinds: set[Value] = set()
    for operation in operations:
        kinds.add(operation.action)
        steps: Any = freeze(operation.argument)
        if _is_nested(steps):
            kinds.update(step[:1] for step in steps)
    return kinds


def stage_of(plan: Plan) -> Stage:
    """Return a short run with the nodes and settings of a plan, for sampling."""
    return Stage(
        nodes=plan.node_ids,
        clients=2,
        begin_ns=0,
        heal_ns=3 * SECOND,
        quiet_ns=5 * SECOND,
        final_ns=6 * SECOND,
        settings=plan.settings,
    )


def sample_operations(workloads: Iterable[Workload], stage: Stage) -> Iterator[PlannedOperation]:
    """Yield the operations of some runs of each workload."""
    for workload in workloads:
        for run in _sample_runs(workload, stage):
            yield from run


def _sample_runs(workload: Workload, stage: Stage) -> Iterator[Sequence[PlannedOperation]]:
    for seed in range(SAMPLED_RUNS):
        yield workload.operations(stage, SeededRng(stream(seed, "actions")))


def _describe(name: str, samples: Sequence[PlannedOperation]) -> Action:
    """Describe an action. A workload may plan some malformed calls, so the majority decides whether it has a key."""
    keyed = [each for each in samples if each.key is not None]
    samples = keyed if 2 * len(keyed) > len(samples) else [each for each in samples if each.key is None]
    keys = [freeze(each.key) for each in samples]
    arguments = [resolve(each.argument, 0) for each in samples]
    mappings = [set(each) if isinstance(each, Mapping) else set() for each in arguments]
    example = (next((each for each in keys if each != ""), keys[0]), _most_typical(arguments))
    shown = [name, *(thaw(each) for each in example if each is not None)]
    return Action(
        example=f"call({', '.join(map(repr, shown))})",
        key_types=frozenset(map(type, keys)),
        argument_types=frozenset(map(type, arguments)),
        lengths=frozenset(len(each) for each in arguments if isinstance(each, tuple) and not _is_nested(each)),
        fields=frozenset(set.intersection(*mappings)),
    )


def _most_typical(arguments: Sequence[Value]) -> Value:
    """Return the first argument of the most common type or, among mappings, the one whose fields are most common."""
    if all(isinstance(each, Mapping) for each in arguments):
        mappings: Any = arguments
        counts = Counter(item for each in mappings for item in each.items())
        typical: Value = max(
            mappings, key=lambda each: (len(set(each.values())), sum(map(counts.__getitem__, each.items())))
        )
        return typical
    types = Counter(map(type, arguments))
    return max(arguments, key=lambda each: types[type(each)])


def _is_nested(argument: Value) -> bool:
    """Return whether the argument is a list of steps, as that of a transaction is."""
    return isinstance(argument, tuple) and all(isinstance(each, tuple) for each in argument)
