"""Generates programs for a state machine: initializers, a prefix, the workers' rules, a suffix and the teardown."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from typing import Any, Final

from hypothesis.errors import HypothesisException

from ....histories.coverage import CoverageEntry
from ....histories.errors import UsageError, no_such
from ....histories.values import Map, Value
from ....impl.node import Rng
from ..caller import Program
from ..hypothesis_api import UnsatisfiedAssumption
from ..methods.encoding import format_value
from ..methods.sampling import sample
from ..plan import ThreadOperation
from .calling import INVARIANTS, TEARDOWN, MachineCaller, draws_late

PREFIX_MAX: Final = 8
SUFFIX_MAX: Final = 3
BUNDLE_INDICES: Final = 6


class MachinePrograms:
    """Implements `ProgramSource`. The rules in `sequential` occur only in the prefix and the suffix.

    Raises:
        UsageError: A name is unknown, or a rule cannot run concurrently.
    """

    def __init__(
        self,
        caller: MachineCaller,
        *,
        methods: Collection[str] | None = None,
        exclude: Collection[str] = (),
        sequential: Collection[str] = (),
        seed: int = 0,
    ) -> None:
        self._caller, self._seed, machine = caller, seed, caller.machine.__name__
        self._samples: dict[int, list[Value]] = {}
        sequential = (*sequential, *getattr(caller.machine, "sequential_rules", ()))
        for name in (*(methods or ()), *exclude, *sequential):
            if name not in caller.rules:
                raise no_such("rule", name, caller.rules)
        self._rules = [name for name in methods or caller.rules if name not in exclude]
        self._concurrent = [name for name in self._rules if name not in sequential]
        if guarded := [name for name in self._concurrent if caller.rules[name].preconditions]:
            names = [*sequential, *guarded]
            raise UsageError(
                f"{', '.join(guarded)} cannot run concurrently, because another rule could make a @precondition false "
                f"after it was checked; to run such rules only before and after the concurrent ones, pass "
                f"sequential={names} to concurrent_test_case, or set sequential_rules = {names} in {machine}"
            )
        if not self._concurrent:
            raise UsageError(f"{machine} has no rule that runs concurrently; add a @rule without a @precondition")
        self.calls = {
            name: f"{name}({', '.join([*rule.bundles, *rule.strategies])})"
            for name, rule in caller.actions.items()
            if name in self._rules or name in caller.initializers
        } | {name: f"{name}()" for name in [INVARIANTS] if caller.invariants}
        reasons = {name: "runs only sequentially" if name in self._rules else "is excluded" for name in caller.rules}
        self.entries = [
            CoverageEntry(kind="action", name=name, treatment="accepted", reason=reason)
            for name, reason in reasons.items()
            if name not in self._concurrent
        ]
        limit = "are never cancelled" if caller.is_async else "are preempted only in the Python code they call, if any"
        self.entries.append(CoverageEntry(kind="run", name="rules", treatment="interpreted", reason=f"rules {limit}"))

    def draw(self, rng: Rng, /, *, threads: int, operations: int) -> Program:
        """Draw a program whose arguments come from samples of the strategies. Short values are more likely."""

        def draw_value(action: str, strategy: Any) -> Value:
            if id(strategy) not in self._samples:
                values = [self.encode(action, each) for each in sample(strategy, self._seed)]
                self._samples[id(strategy)] = sorted(values, key=lambda each: len(format_value(each)))
            values = self._samples[id(strategy)]
            return values[rng.below(1 + rng.below(len(values)))]

        return self.build(rng.below, draw_value, threads, operations)

    def encode(self, action: str, value: Any) -> Value:
        if type(value).__module__.startswith("hypothesis."):
            raise draws_late(action)
        return self._caller.codec.encode(value)

    def build(
        self, below: Callable[[int], int], draw_value: Callable[[str, Any], Value], threads: int, operations: int
    ) -> Program:
        """Build a program. Smaller results of `below` give a simpler one."""
        rules, drawn = self._caller.actions, defaultdict[int, list[Value]](list)

        def call(action: str, filled: set[str]) -> tuple[str, dict[str, Any]]:
            arguments: dict[str, Any] = {name: below(BUNDLE_INDICES) for name in rules[action].bundles}
            for name, strategy in rules[action].strategies.items():
                earlier = drawn[id(strategy)]
                with _drawing(action, name):
                    earlier.append(draw_value(action, strategy))
                if below(2):  # most races need two calls with the same key
                    earlier[-1] = earlier[below(len(earlier))]
                arguments[name] = earlier[-1]
            filled.update(rules[action].targets)
            return action, arguments

        def calls(names: list[str], filled: set[str], least: int, most: int) -> list[tuple[str, dict[str, Any]]]:
            found: list[tuple[str, dict[str, Any]]] = []
            while len(found) < most and (len(found) < least or below(max(2, most // 2 + 1))):
                if not (ready := [n for n in names if all(use.name in filled for use in rules[n].bundles.values())]):
                    break
                found.append(call(ready[below(len(ready))], filled))
            return found

        filled: set[str] = set()
        left = list(self._caller.initializers)
        prefix = [call(left.pop(below(len(left))), filled) for _ in range(len(left))]
        for _ in self._rules:  # workers share only those values of a bundle that the prefix adds
            producers = [name for name in self._rules if not filled.issuperset(rules[name].targets)]
            prefix += calls(producers, filled, 0, 1) if producers else []
        prefix += calls(self._rules, filled, 0, PREFIX_MAX)
        views = [set(filled) for _ in range(threads)]
        workers = [calls(self._concurrent, view, int(thread < 2), operations) for thread, view in enumerate(views)]
        suffix = calls(self._rules, filled.union(*views), 0, SUFFIX_MAX)
        return tuple(self._assemble(prefix, workers, suffix))

    def _assemble(self, prefix: list[Any], workers: list[list[Any]], suffix: list[Any]) -> Iterator[ThreadOperation]:
        rules = self._caller.actions
        uses = [
            (n, use) for n, calls in enumerate(workers) for name, _ in calls for use in rules[name].bundles.values()
        ]
        sharers = {
            use.name: sorted({n for n, each in uses if each.name == use.name}) for _, use in uses if use.consumes
        }

        def operation(thread: int, action: str, arguments: dict[str, Any], **phase: bool) -> ThreadOperation:
            for name, use in rules[action].bundles.items():
                threads = [thread] if phase else sharers.get(use.name, [thread])
                arguments[name] = (arguments[name], threads.index(thread), len(threads))
            return ThreadOperation(thread, action, None, Map(arguments) if arguments else None, **phase)

        def alone(calls: list[Any], **phase: bool) -> Iterator[ThreadOperation]:
            check = [ThreadOperation(0, INVARIANTS, **phase)] if self._caller.invariants else []
            yield from check
            for action, arguments in calls:
                yield from (operation(0, action, arguments, **phase), *check)

        yield from alone(prefix, first=True)
        yield from (operation(thread, *each) for thread, calls in enumerate(workers) for each in calls)
        yield from alone(suffix, last=True)
        yield ThreadOperation(0, TEARDOWN, last=True)


@contextmanager
def _drawing(action: str, name: str) -> Iterator[None]:
    try:
        yield
    except UnsatisfiedAssumption, UsageError:
        raise
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
        if isinstance(error, HypothesisException) and "runner()" in reason:
            reason = (
                "it has a bundle or st.runner() inside another strategy, but a concurrent program is drawn before the "
                "machine exists; use only consumes, filter and map on a bundle, or exclude the rule"
            )
        raise UsageError(f"cannot draw argument {name} of rule {action}: {reason}") from error
