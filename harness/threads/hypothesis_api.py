"""All uses of Hypothesis's private API.

Most of them happen in the middle of the user's code, where an exception would look like the user's failure, and some
would have no effect at all if a name changed. Each feature therefore first calls its `check_...` function, which tries
the names that it needs.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from typing import Any, Final, NamedTuple

import hypothesis
from hypothesis import strategies as st

# These are lazy so that a missing one fails inside `_private_api`, and only for the feature that needs it.
lazy from hypothesis import configuration, control, core, reporting, stateful
lazy from hypothesis.internal import reflection
lazy from hypothesis.internal.conjecture.data import ConjectureData
lazy from hypothesis.strategies._internal.lazy import unwrap_strategies

from ...histories.errors import IncompatibleLibrary

TESTED_RELEASE: Final = "6.187.2"
"""The release that tox.ini pins."""

_SEED: Final = "_hypothesis_internal_use_seed"
_DIGEST: Final = "_hypothesis_internal_add_digest"
_CONSTANTS_SOURCE: Final = "_hypothesis_internal_constants_source"


@contextmanager
def _private_api() -> Iterator[None]:
    """Report any exception as a change in Hypothesis. The block must not run the user's code."""
    try:
        yield
    except Exception as error:
        raise IncompatibleLibrary(
            f"Hypothesis {hypothesis.__version__} has changed a private API that upheld uses ({error}); "
            f"upgrade upheld, or install the tested release with `pip install hypothesis=={TESTED_RELEASE}`"
        ) from error


with _private_api():
    from hypothesis.errors import InvalidState as InvalidState  # noqa: PLC0414
    from hypothesis.errors import StopTest as StopTest  # noqa: PLC0414
    from hypothesis.errors import UnsatisfiedAssumption as UnsatisfiedAssumption  # noqa: PLC0414


class BundleUse(NamedTuple):
    """An argument that comes from a bundle. Each step is `filter` or `map`, with its function."""

    name: str
    consumes: bool
    steps: tuple[tuple[str, Callable[[Any], Any]], ...]


class Rule(NamedTuple):
    """A rule, initializer or invariant.

    Attributes:
        strategies, bundles, runners: The parameters that receive a drawn value, a value of a bundle, and the machine.
        targets: The bundles that receive the result.
    """

    function: Callable[..., Any]
    preconditions: tuple[Callable[[Any], Any], ...]
    strategies: Mapping[str, Any]
    bundles: Mapping[str, BundleUse]
    runners: tuple[str, ...]
    targets: tuple[str, ...]
    check_during_init: bool


def read_rules(machine: type) -> list[dict[str, Rule]]:
    """Return the initializers, the rules and the invariants, each by name."""
    members = inspect.getmembers(machine, callable)
    return [
        {name: _read_rule(getattr(member, marker)) for name, member in members if hasattr(member, marker)}
        for marker in (stateful.INITIALIZE_RULE_MARKER, stateful.RULE_MARKER, stateful.INVARIANT_MARKER)
    ]


def _read_rule(rule: Any) -> Rule:
    arguments = getattr(rule, "arguments", {})
    bundles = {name: use for name, each in arguments.items() if (use := _read_bundle(each))}
    runners = [name for name, each in arguments.items() if type(unwrap_strategies(each)).__name__ == "RunnerStrategy"]  # type: ignore[no-untyped-call]
    return Rule(
        function=rule.function,
        preconditions=rule.preconditions,
        strategies={name: each for name, each in arguments.items() if name not in (*bundles, *runners)},
        bundles=bundles,
        runners=tuple(runners),
        targets=getattr(rule, "targets", ()),
        check_during_init=getattr(rule, "check_during_init", False),
    )


def _read_bundle(strategy: Any) -> BundleUse | None:
    """Return a bundle with its filters and maps, or None for any other strategy."""
    if not isinstance(strategy, stateful.Bundle):
        return None
    steps = tuple(each[:2] for each in strategy._transformations)  # noqa: SLF001
    return BundleUse(strategy.name, strategy.consume, steps)


def split_multiple(result: Any) -> list[Any] | None:
    """Return the values of `multiple(...)`, or None for any other result."""
    return list(result.values) if isinstance(result, stateful.MultipleResults) else None


def new_context() -> Callable[[], None]:
    """Return a function that makes `assume`, `note`, `event` and `target` work in the thread that calls it."""
    context = control.BuildContext(ConjectureData.for_choices([]), wrapped_test=lambda: None)
    return lambda: setattr(control._current_build_context, "value", context)  # noqa: SLF001  # it is thread-local


def identify_test(test: Any, key: str, case: type, machine: type) -> None:
    """Give a test its own entry in the example database, and the `@seed` of its test case or else of its machine."""
    with _private_api():
        inner = test.hypothesis.inner_test
    setattr(inner, _DIGEST, key.encode())
    # A derandomized test draws the literals of only this object's module and its imports.
    setattr(inner, _CONSTANTS_SOURCE, machine)
    setattr(test, _SEED, getattr(case, _SEED, getattr(machine, _SEED, None)))


def encode_example() -> bytes:
    """Return the choices of the current example so far, as `hypothesis.reproduce_failure` takes them."""
    return core.encode_failure(control.current_build_context().data.choices)


def is_final_example() -> bool:
    """Return whether Hypothesis is running the example that it will report."""
    return hypothesis.currently_in_test_context() and control.current_build_context().is_final


@contextmanager
def capture_reports() -> Iterator[list[object]]:
    """Collect what Hypothesis would print."""
    reports: list[object] = []
    with reporting.with_reporter(reports.append):  # type: ignore[no-untyped-call, unused-ignore]
        yield reports


@contextmanager
def store_files_in(folder: str) -> Iterator[None]:
    """Make Hypothesis write its caches in `folder`. It writes them even without a database."""
    with _private_api():
        home = configuration.storage_directory(intent_to_write=False).path
        configuration.set_hypothesis_home_dir(folder)
    try:
        yield
    finally:
        configuration.set_hypothesis_home_dir(home)


# --- checks


@cache
@_private_api()
def check_machine_api() -> None:
    """Raise `IncompatibleLibrary` unless a small machine is read correctly, and its rules could run in threads."""
    bundle = stateful.Bundle("values")
    nothing = st.none()

    class Machine(stateful.RuleBasedStateMachine):
        @stateful.initialize(target=bundle, drawn=nothing, runner=st.runner())
        def begin(self, drawn: object, runner: object) -> None: ...

        @stateful.precondition(bool)
        @stateful.rule(value=stateful.consumes(bundle.filter(bool).map(str)))
        def step(self, value: object) -> None: ...

        @stateful.invariant(check_during_init=True)
        def holds(self) -> None: ...

    initializers, rules, invariants = read_rules(Machine)
    _require([[*initializers], [*rules], [*invariants]] == [["begin"], ["step"], ["holds"]], "the markers of rules")
    begin = initializers["begin"]
    _require(begin.strategies == {"drawn": nothing} and begin.runners == ("runner",), "the arguments of a rule")
    _require(begin.targets == ("values",), "the targets of a rule")
    use = BundleUse("values", consumes=True, steps=(("filter", bool), ("map", str)))
    _require(rules["step"].bundles == {"value": use}, "the bundles of a rule")
    _require(rules["step"].preconditions == (bool,), "the preconditions of a rule")
    _require(invariants["holds"].check_during_init, "check_during_init")
    _require(split_multiple(stateful.multiple(1, 2)) == [1, 2], "the values of multiple()")
    _require(getattr(hypothesis.seed(1)(Machine), _SEED, None) == 1, _SEED)
    # Only a whole search would show the effect of these two.
    _require(_DIGEST in inspect.getsource(reflection), _DIGEST)
    _require(_CONSTANTS_SOURCE in inspect.getsource(core), _CONSTANTS_SOURCE)
    with _empty_example():
        _require(hypothesis.currently_in_test_context(), "the current build context")


@cache
@_private_api()
def check_cluster_api() -> None:
    """Raise `IncompatibleLibrary` unless `ClusterMachine` can count steps, and can keep and repeat an example."""
    _require(hasattr(stateful.RuleBasedStateMachine, "check_invariants"), "check_invariants")
    with _empty_example(), capture_reports():
        _require(not is_final_example(), "is_final")
        _require(isinstance(encode_example(), bytes), "the encoding of an example")


@contextmanager
def _empty_example() -> Iterator[None]:
    with control._current_build_context.with_value(None):  # noqa: SLF001  # it restores the caller's context
        new_context()()
        yield


def _require(is_unchanged: bool, name: str) -> None:  # noqa: FBT001
    if not is_unchanged:
        raise ValueError(name)
