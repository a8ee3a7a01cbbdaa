"""Adapters that live in a program. Each call of a method becomes an event.

The program's answer to `hello` becomes an ordinary adapter class, so the suite validates and calls it like any other.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, ClassVar, Final

import msgspec

from ....harness.programs.bridge.connection import Connection, ProgramError
from ....harness.simulator.program_nodes import SEEDS
from ....histories.errors import UsageError, no_such
from ....impl.conformance.crdts.adapter import CrdtAdapter
from .kinds import KINDS, TRANSACTION, Kind
from .profile import ATTRIBUTES, REPLICATION

EDITS: Final = (*dict.fromkeys(edit for kind in KINDS for edit in (kind.adds, kind.removes) if edit), TRANSACTION)
METHODS: Final = ("create", "value", *EDITS, *REPLICATION)


class _Names(msgspec.Struct):
    """The keys of the answer to `hello` that are lists. `profile_of` validates the others."""

    methods: frozenset[str]
    transports: tuple[str, ...] = ()
    mutants: tuple[str, ...] = ()


class ProgramAdapter(CrdtAdapter):
    """One replica in a program. `adapter_for_program` adds the methods that the program has.

    Attributes:
        connection: The program.
        errors: The errors of the program in the latest run. Its standard error may vary, so no note can hold it.
    """

    connection: ClassVar[Connection]
    errors: ClassVar[list[ProgramError]]
    _mutant: ClassVar[str] = ""

    def __init__(self) -> None:
        self.handle = self.connection.new_handle()

    @classmethod
    @contextmanager
    def running(cls, seed: int) -> Iterator[None]:
        """Span one run."""
        cls.errors.clear()
        with cls.connection.running(seed):
            yield

    def create(self, replica: int, /) -> None:
        """Create the replica in the program."""
        mutant = {"mutant": self._mutant} if self._mutant else {}
        self._call("create", [replica], seed=random.randrange(SEEDS), **mutant)  # noqa: S311  # simulated by the guards

    def _call(self, method: str, arguments: list[Any], **fields: Any) -> Any:
        wall_ns = time.time_ns()  # simulated by the guards
        event = {"event": "call", "handle": self.handle, "method": method, "args": arguments, "wall_ns": wall_ns}
        try:
            return self.connection.ask(event | fields, may_vary=method != "value")
        except ProgramError as error:
            self.errors.append(error)
            raise


def adapter_for_program(kind: Kind, connection: Connection) -> type[CrdtAdapter]:
    """Return an adapter class with the methods and the attributes that a program declares.

    Raises:
        UsageError: The program's answer to `hello` is invalid.
    """
    declared = {key: value for key, value in connection.description.items() if value is not None}
    try:
        names = msgspec.convert(declared, _Names)
    except msgspec.ValidationError as error:
        raise UsageError(
            f"`{connection.name}` gave an invalid answer to `hello`: {error}; see docs/suites/crdts.md"
        ) from None
    del declared["methods"]
    for key in sorted(declared.keys() - ATTRIBUTES):
        raise no_such("attribute", key, ATTRIBUTES, of="a CRDT adapter")
    for method in sorted(names.methods.difference(METHODS)):
        raise no_such("method", method, METHODS, of="a CRDT adapter")
    if "save" not in names.methods and (declared.get("restarts", True) or "merge" in names.methods):
        raise UsageError(
            f"`{connection.name}` lists no method `save`; define `save` and `load`, "
            'which only an adapter with "restarts": false and without `merge` may omit'
        )
    members = {
        **declared,
        **{method: _forward(method, names.methods) for method in sorted(names.methods - {"create"})},
        "transports": names.transports,
        "mutants": tuple(type(name, (), {"_mutant": name}) for name in names.mutants),
        "connection": connection,
        "errors": [],
    }
    return type(connection.executable.stem, (ProgramAdapter, kind.base), members)


def _forward(method: str, methods: frozenset[str]) -> Callable[..., Any]:
    """Return a method that calls the program. It drops a result that has no meaning, such as that of `load`."""
    has_result = method in {"value", "version", "export", "save"} or (method in EDITS and "apply" in methods)

    def call(self: ProgramAdapter, *arguments: Any) -> Any:
        result = self._call(method, [each.handle if isinstance(each, ProgramAdapter) else each for each in arguments])
        return result if has_result else None

    return call


def error_details(adapter: type[CrdtAdapter]) -> tuple[str, ...]:
    """Return the lines that show the event and the standard error of a program's first error in the latest run."""
    return adapter.errors[0].details if issubclass(adapter, ProgramAdapter) and adapter.errors else ()
