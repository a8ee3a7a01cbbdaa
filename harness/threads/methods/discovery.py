"""Finds out how to create an object and call its methods, by trying calls in one thread."""

from __future__ import annotations

import inspect
import sys
import warnings
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import is_dataclass, replace
from enum import IntEnum
from itertools import count, product
from random import Random
from typing import Any, Final, NamedTuple, get_origin, is_typeddict

from ....histories.coverage import CoverageEntry, Treatment
from ....histories.errors import UsageError, no_such
from ....histories.values import Value
from ...randomness import SeededRng
from ..caller import CREATE, Attempt, Probe, ProgramSource
from ..plan import ThreadOperation
from . import calling
from .calling import MethodCaller, NotCalled
from .domains import Pools
from .encoding import EarlierResult
from .members import CALL, Member, is_factory, list_members, name_of
from .programs import Method, MethodPrograms, creation, draw_argument
from .signatures import Signature, Signatures, is_key

CREATIONS: Final = 24
"""The number of argument lists that are drawn for the factory."""
RETRIED_SIGNATURES_MAX: Final = 3
WALKS: Final = 30
WALK_LENGTH: Final = 12


class Outcome(IntEnum):
    """How a probed call ended, from worst to best."""

    UNREACHED = 0
    WRONG_TYPE = 1
    RAISED = 2
    BLOCKED = 3
    RETURNED = 4


class ProbeResult(NamedTuple):
    """One way to call a method, and what came of it."""

    method: Method
    outcome: Outcome
    attempt: Attempt = Attempt()


def discover(
    factory: Any,
    probe: Probe,
    *,
    methods: Collection[str] | None = None,
    exclude: Collection[str] = (),
    arguments: Mapping[str, Any] | None = None,
    seed: int = 0,
    announce: Callable[[list[str]], object] = lambda _names: None,
) -> tuple[MethodCaller, ProgramSource]:
    """Return a caller and a source of programs for an object. `docs/stress-methods.md` states the rules.

    Args:
        factory: A class or function that creates the object, or the object itself.
        probe: Runs the code of the factory and of the object.
        methods: The members to call or read. By default, the public ones.
        exclude: Members to leave out.
        arguments: A Hypothesis strategy or a list of values for each `parameter` or `method.parameter`.
        seed: The seed for strategies and for the arguments of the factory.
        announce: Receives the names of the candidate methods before any is called.

    Raises:
        UsageError: A name or argument is invalid, the object cannot be created, or no method can be called.
    """
    discovery = _Discovery(factory, probe, arguments or {}, seed, {})
    if problem := discovery.find_creations():
        raise UsageError(
            f"cannot create the object: {problem}; give the arguments with --argument NAME=VALUES, "
            "or pass a function without parameters that returns the object"
        )
    discovery.select(methods or (), exclude)
    announce(list(discovery.members))
    discovery.fit_methods()
    return discovery.caller, discovery.programs()


class _Discovery:
    def __init__(
        self, factory: Any, probe: Probe, arguments: Mapping[str, Any], seed: int, samples: dict[str, list[Any]]
    ) -> None:
        self.caller = MethodCaller(factory, is_async=inspect.iscoroutinefunction(factory))
        self.members: dict[str, Member] = {}
        self._probe, self._seed, self._rng = probe, seed, SeededRng(Random(seed))  # noqa: S311  # not for secrets
        self._signatures = Signatures(arguments, seed, self._sample_type)
        self._samples = samples
        self._constructor = (get_origin(factory) or factory) if is_factory(factory) else lambda: None
        self._target: Any = None
        self._creations: list[Value] = []
        self._named: list[str] = []
        self._attributes: list[str] = []
        self._best: dict[str, ProbeResult] = {}
        self._deprecated: set[str] = set()
        self._entries: dict[str, CoverageEntry] = {}

    def find_creations(self) -> str:
        """Find arguments that the factory accepts. Return the reason if there are none, and otherwise ""."""
        name, problem = self.caller.display_name(CREATE), ""
        if is_factory(self.caller.factory):
            self._signatures.rename(name, CREATE)
        for signature in self._signatures.propose(CREATE, self._constructor):
            # Numbers may have to be in some order, so the most plausible signature gets several tries.
            for pools in [Pools(), *(Pools(self._rng) for _ in range(CREATIONS if signature and not problem else 0))]:
                argument = draw_argument(self.caller, signature, pools)
                attempts = self._run(argument)
                if attempts and attempts[0].error is None:
                    self._target = attempts[0].result
                    self._draw_creations(signature, argument)
                    return ""
                call = self.caller.describe(ThreadOperation(0, CREATE, argument=argument))
                problem = problem or f"{call} {f'raised {attempts[0].error!r}' if attempts else 'blocks'}"
        return problem or f"no arguments can be drawn for {name}"

    def _draw_creations(self, required: Signature, first: Value) -> None:
        signature = (*required, *self._signatures.optional(CREATE, self._constructor))
        drawn = [draw_argument(self.caller, signature, Pools(self._rng), optional_one_in=2) for _ in range(CREATIONS)]
        valid = [each for each in dict.fromkeys(drawn) if any(attempt.error is None for attempt in self._run(each))]
        self._creations = [first, *(each for each in drawn if each in valid)]
        self._note_guesses(CREATE, signature)

    def select(self, methods: Collection[str], exclude: Collection[str]) -> None:
        """Choose the members to probe, and check the user's names."""
        if self._target is None:
            raise UsageError(f"{name_of(self.caller.factory)}() returned None; make it return the object to test")
        members, alias = list_members(self._target), self.caller.display_name(CALL)
        members.pop(CREATE)

        def resolve(names: Collection[str]) -> list[str]:
            resolved = [CALL if name == alias else name for name in ([names] if isinstance(names, str) else names)]
            for name in resolved:
                if name not in members and "__getattr__" in members:  # a proxy
                    members[name] = Member("method")
                if name not in members:
                    known = [each for each in members if members[each].is_public or each[0] == name[:1] == "_"]
                    raise no_such("method or attribute", name, known, of=name_of(self._target))
            return resolved

        self._named, excluded = resolve(methods), resolve(exclude)
        for name, member in members.items():
            if name in excluded:
                self._note(name, "ignored", "excluded by the user")
            elif not (name in self._named if self._named else member.is_public):
                continue
            elif member.left_out and not self._named:
                self._note(name, "ignored", member.left_out, f"pass --method {name} to call it")
            elif member.kind == "attribute":
                self._attributes.append(name)
            else:
                self.members[name] = member if member.kind == "method" else member._replace(function=lambda: None)
        functions = {name: member.function for name, member in self.members.items()}
        self._signatures.rename(alias, CALL)
        self._signatures.check_names({CREATE: self._constructor, **functions})
        self.caller.is_async |= any(map(inspect.iscoroutinefunction, functions.values()))

    def fit_methods(self) -> None:
        """Find a signature for each member. Later rounds build on the methods that work, and on their results."""
        for round_number in range(3):
            for name in list(self.members):
                self._fit(name, with_setup=round_number > 0)
            keys = [each.label for best in self._best.values() for each in best.method.signature if is_key(each.name)]
            self._signatures.key_type = str if "str" in keys else bytes if "bytes" in keys else int

    def _fit(self, name: str, *, with_setup: bool) -> None:
        member, tried = self.members[name], []
        for signature in self._signatures.propose(name, member.function):
            method = Method(name, signature)
            method.setup = tuple(step for each in method.producers for step in (*self._best[each].method.setup, each))
            if name not in method.setup:
                tried.append(self._try(method))
                if with_setup and self._is_worth_retrying(tried):
                    tried[-1] = self._find_setup(tried[-1])
                if tried[-1].outcome >= Outcome.BLOCKED or isinstance(tried[-1].attempt.error, NotImplementedError):
                    break
        best = self._best[name] = max(
            tried, key=lambda each: each.outcome, default=ProbeResult(Method(name), Outcome.UNREACHED)
        )
        self._signatures.results.pop(name, None)
        if not self._named and (reason := self._reason_to_ignore(best)):
            self._note(name, "ignored", reason, f"pass --method {name} to call it")
            del self.members[name], self._best[name]
        elif member.kind == "method" and self._is_producer(best):
            self._signatures.results[name] = member.function, best.attempt.result

    def _is_producer(self, best: ProbeResult) -> bool:
        """Return whether a method returned something of its own, rather than a flag or an earlier argument."""
        kind = type(best.attempt.result)
        passed = [each.label for step in self._steps(best.method)[:-1] for each in step.signature]
        is_echo = kind.__name__ in passed or kind is type(self._target)
        return not (is_echo or kind in (type(None), bool) or best.method.name.startswith("__"))

    @staticmethod
    def _is_worth_retrying(tried: Sequence[ProbeResult]) -> bool:
        plausible = [each for each in tried if each is tried[0] or each.outcome > Outcome.WRONG_TYPE]
        return plausible[-1] is tried[-1] and len(plausible) <= RETRIED_SIGNATURES_MAX

    def _find_setup(self, best: ProbeResult) -> ProbeResult:
        """Try a call after each method that works, and return the best result."""
        method = best.method
        repeats = (1, 2) if isinstance(best.attempt.error, IndexError) else (1,)
        for other, times in product(sorted(self._best.values(), key=lambda each: len(each.method.setup)), repeats):
            setup = (*other.method.setup, *[other.method.name] * times, *method.setup)
            if best.outcome < other.outcome == Outcome.RETURNED and method.name not in setup:
                best = max(best, self._try(replace(method, setup=setup)), key=lambda each: each.outcome)
        return best

    def _reason_to_ignore(self, best: ProbeResult) -> str:
        name = best.method.name
        if name in self._deprecated:
            return "is deprecated"
        if name in self.caller.drained:
            return "returns an iterator or a live view"
        if isinstance(best.attempt.error, NotImplementedError):
            return "is not implemented"
        if self.members[name].is_static and (
            type(best.attempt.result) is type(self._target) or name.startswith("from")
        ):
            return "is a constructor"
        return ""

    def programs(self) -> MethodPrograms:
        """Return the source of programs for the methods that can be called."""
        methods: dict[str, Method] = {}
        calls: dict[str, str] = {}
        usable = [name for name, best in self._best.items() if best.outcome > Outcome.WRONG_TYPE]
        for name, (method, outcome, attempt) in self._best.items():
            if name not in usable or any(each not in usable for each in method.setup):
                problem = f"it raised {attempt.error!r}" if attempt.error else "no arguments can be drawn"
                hint = method.signature[0].name if len(method.signature) == 1 else "PARAMETER"
                remedy = f"pass --argument {name}.{hint}=VALUES or --exclude {name}"
                self._note(name, "unchecked", f"cannot be called: {problem}", remedy)
                continue
            methods[name] = method

            method.observes = attempt.result is not None
            for parameter in self._signatures.optional(name, self.members[name].function):
                signature = (*method.signature, parameter._replace(is_optional=False))
                if self._try(replace(method, signature=signature)).outcome >= outcome:
                    method.signature += (parameter,)
            self._note_guesses(name, method.signature)
            call = f"{self.caller.display_name(name)}({', '.join(map(str, method.signature))})"
            calls[name] = call if self.members[name].kind == "method" else name
        entries = list(self._entries.values())
        if not methods:
            reasons = "".join(f"\n  {entry}" for entry in entries if entry.name != CREATE)
            raise UsageError(
                f"{name_of(self._target)} has no method that can be called; name one with --method{reasons}"
            )
        self._watch(list(methods.values()))
        calls |= {name: name for name in self._attributes}
        return MethodPrograms(self.caller, self._creations, methods, self._attributes, calls, entries)

    def _watch(self, methods: Sequence[Method]) -> None:
        """Run longer programs, to learn which methods can block and which return something."""

        def walk(steps: Sequence[Method]) -> None:
            attempts = self._run(self._rng.choice(self._creations), steps, Pools(self._rng))[1:]
            for method, attempt in zip(steps, attempts, strict=False):
                method.observes |= attempt.result is not None
            if len(attempts) < len(steps):
                steps[len(attempts)].may_block = True

        for method in methods:
            method.works_at_once = all(len(self._run(each, [method])) > 1 for each in dict.fromkeys(self._creations))
            method.may_block |= not method.works_at_once
            walk([*self._steps(method), *[method] * WALK_LENGTH])
        for _ in range(WALKS):
            rest = [each for each in methods if not each.may_block] or methods
            walk([self._rng.choice(rest if index else methods) for index in range(WALK_LENGTH)])

    def _steps(self, method: Method) -> list[Method]:
        return [*(self._best[name].method for name in method.setup if name in self._best), method]

    def _try(self, method: Method) -> ProbeResult:
        """Call a method after its setup, on a new object."""
        steps = self._steps(method)
        attempts = self._run(self._creations[0], steps)
        if len(attempts) <= len(steps):
            return ProbeResult(method, Outcome.BLOCKED if len(attempts) == len(steps) else Outcome.UNREACHED)
        error = attempts[-1].error
        if isinstance(error, (TypeError, AttributeError, NotCalled)):
            return ProbeResult(method, Outcome.WRONG_TYPE, attempts[-1])
        return ProbeResult(method, Outcome.RETURNED if error is None else Outcome.RAISED, attempts[-1])

    def _run(self, argument: Value, steps: Sequence[Method] = (), pools: Pools | None = None) -> list[Attempt]:
        """Probe a program, and switch to tasks if it needs an event loop."""
        program = list(creation(argument))
        taken: defaultdict[str, count[int]] = defaultdict(count)
        for step in steps:
            drawn = draw_argument(
                self.caller, step.signature, pools or Pools(), lambda name: EarlierResult(name, next(taken[name]))
            )
            program.append(ThreadOperation(0, step.name, argument=drawn))
        with warnings.catch_warnings(record=True, action="always") as caught:
            attempts = self._probe(self.caller, program)
        for warning in caught if len(steps) == 1 else ():
            is_about_method = warning.filename == calling.__file__ or str(warning.message).startswith(
                f"{steps[0].name}("
            )
            if issubclass(warning.category, DeprecationWarning) and is_about_method:
                self._deprecated.add(steps[0].name)
        for result, error in attempts:
            if isinstance(error, UsageError):
                raise error
            if inspect.iscoroutine(result):
                result.close()
        if not self.caller.is_async and any(map(_needs_loop, attempts)):
            self.caller.is_async = True
            return self._run(argument, steps, pools)
        return attempts

    def _sample_type(self, annotation: Any) -> list[Any]:
        """Return values of a type. The user's constructors may have side effects, so they run in a probe."""
        key, kind = repr(annotation), get_origin(annotation) or annotation
        if key not in self._samples:
            values = self._samples[key] = []  # stays empty while a recursive type refers to itself
            is_own = isinstance(kind, type) and kind.__module__.partition(".")[0] not in sys.stdlib_module_names
            is_concrete = is_own and not (is_typeddict(kind) or inspect.isabstract(kind))
            if is_concrete:
                values += _Discovery(kind, self._probe, {}, self._seed, self._samples).instances()
            if not values and (not is_concrete or is_dataclass(kind)):
                from .sampling import sample_type  # noqa: PLC0415  # slow to import

                values += sample_type(annotation, self._seed)
        return self._samples[key]

    def instances(self) -> list[Any]:
        """Return a few objects from the factory, or none if it cannot be called."""
        self.find_creations()
        return [each.result for argument in dict.fromkeys(self._creations) for each in self._run(argument)]

    def _note(self, name: str, treatment: Treatment, reason: str, remedy: str = "") -> None:
        self._entries[name] = CoverageEntry(kind="action", name=name, treatment=treatment, reason=reason, remedy=remedy)

    def _note_guesses(self, name: str, signature: Signature) -> None:
        if guesses := [each for each in signature if each.is_guess]:
            remedy = f"pass --argument {name}.{guesses[0].name}=VALUES to choose the values"
            self._note(name, "interpreted", f"guessed {', '.join(map(str, guesses))}", remedy)


def _needs_loop(attempt: Attempt) -> bool:
    result, error = attempt
    return hasattr(type(result), "__await__") or (isinstance(error, RuntimeError) and "event loop" in str(error))
