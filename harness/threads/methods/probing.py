"""Creates objects and tries calls on them in one thread."""

from __future__ import annotations

import inspect
import sys
import warnings
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import is_dataclass
from itertools import count
from random import Random
from typing import Any, Final, get_origin, is_typeddict

from ....histories.errors import UsageError
from ....histories.values import Value
from ...randomness import SeededRng
from ..caller import CREATE, Attempt, Probe, needs_loop
from ..plan import ThreadOperation
from . import calling
from .calling import MethodCaller
from .domains import Pools
from .encoding import EarlierResult
from .members import is_factory
from .programs import Method, creation, draw_argument
from .signatures import Signature, Signatures
lazy from .sampling import sample_type

CREATIONS: Final = 24
"""The number of argument lists that are drawn for the factory."""


class Prober:
    """Runs trial programs on the objects of one factory.

    Attributes:
        target: A new object, once `find_creations` has succeeded.
        creations, creation_signature: Arguments that the factory accepts, and their sources.
        deprecated: The methods that have warned of their deprecation.
        failures: For each method, the signature and exception of each call that failed, with None if it blocked.
    """

    def __init__(
        self, factory: Any, probe: Probe, arguments: Mapping[str, Any], seed: int, samples: dict[str, list[Any]]
    ) -> None:
        self.caller = MethodCaller(factory, is_async=inspect.iscoroutinefunction(factory))
        self._probe, self._seed, self.rng = probe, seed, SeededRng(Random(seed))  # noqa: S311  # not for secrets
        self.signatures = Signatures(arguments, seed, self._sample_type)
        self._samples = samples
        self.constructor = (get_origin(factory) or factory) if is_factory(factory) else lambda: None
        self.target: Any = None
        self.creations: list[Value] = []
        self.creation_signature: Signature = ()
        self.deprecated: set[str] = set()
        self.failures: defaultdict[str, list[tuple[Signature, BaseException | None]]] = defaultdict(list)

    def find_creations(self) -> str:
        """Find arguments that the factory accepts. Return the reason if there are none, and otherwise ""."""
        name, problem = self.caller.display_name(CREATE), ""
        if is_factory(self.caller.factory):
            self.signatures.rename(name, CREATE)
        for signature in self.signatures.propose(CREATE, self.constructor):
            # Numbers may have to be in some order, so the most plausible signature gets several tries.
            for pools in [Pools(), *(Pools(self.rng) for _ in range(CREATIONS if signature and not problem else 0))]:
                argument = draw_argument(self.caller, signature, pools)
                attempts = self.run(argument)
                if attempts and attempts[0].error is None:
                    self.target = attempts[0].result
                    self._draw_creations(signature, argument)
                    return ""
                call = self.caller.describe(ThreadOperation(0, CREATE, argument=argument))
                problem = problem or f"{call} {f'raised {attempts[0].error!r}' if attempts else 'blocks'}"
        return problem or f"no arguments can be drawn for {name}"

    def _draw_creations(self, required: Signature, first: Value) -> None:
        signature = (*required, *self.signatures.optional(CREATE, self.constructor))
        drawn = [draw_argument(self.caller, signature, Pools(self.rng), optional_one_in=2) for _ in range(CREATIONS)]
        valid = [each for each in dict.fromkeys(drawn) if any(attempt.error is None for attempt in self.run(each))]
        self.creations = [first, *(each for each in drawn if each in valid)]
        self.creation_signature = signature

    def run(self, argument: Value, steps: Sequence[Method] = (), pools: Pools | None = None) -> list[Attempt]:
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
                self.deprecated.add(steps[0].name)
        for _, error in attempts:
            if isinstance(error, UsageError):
                raise error
        if needs_loop(attempts) and not self.caller.is_async:
            self.caller.is_async = True
            return self.run(argument, steps, pools)
        if attempts and attempts[0].error is None:
            self._note_failures(steps, attempts[1:])
        return attempts

    def _note_failures(self, steps: Sequence[Method], attempts: Sequence[Attempt]) -> None:
        for step, attempt in zip(steps, attempts, strict=False):
            if attempt.error is not None:
                self.failures[step.name].append((step.signature, attempt.error))
        if len(attempts) < len(steps):
            blocked = steps[len(attempts)]
            self.failures[blocked.name].append((blocked.signature, None))

    def _sample_type(self, annotation: Any) -> list[Any]:
        """Return values of a type. The user's constructors may have side effects, so they run in a probe."""
        key, kind = repr(annotation), get_origin(annotation) or annotation
        if key not in self._samples:
            values = self._samples[key] = []  # stays empty while a recursive type refers to itself
            is_own = isinstance(kind, type) and kind.__module__.partition(".")[0] not in sys.stdlib_module_names
            is_concrete = is_own and not (is_typeddict(kind) or inspect.isabstract(kind))
            if is_concrete:
                values += Prober(kind, self._probe, {}, self._seed, self._samples).instances()
            if not values and (not is_concrete or is_dataclass(kind)):
                values += sample_type(annotation, self._seed)
        return self._samples[key]

    def instances(self) -> list[Any]:
        """Return a few objects from the factory, or none if it cannot be called."""
        self.find_creations()
        return [each.result for argument in dict.fromkeys(self.creations) for each in self.run(argument)]
