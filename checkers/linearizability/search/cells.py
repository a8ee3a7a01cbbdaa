"""Encoding of the built-in register and key-value models for the Rust core, as cells that hold value codes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ....histories.event import Missing
from ....histories.values import Value, identity
from ....specs.objects.cas_register import CasRegister
from ....specs.objects.cell import old_and_new
from ....specs.objects.kv import KeyValue
from ....specs.objects.register import Register
from ..prepare import BARRIER, OpSignature, SignatureTable

READ, WRITE, CAS, APPEND, IMPOSSIBLE = range(5)

ANY: Final = 2**32 - 1
"""The result code of a pending operation, which matches any result."""

OP_KINDS: Final[Mapping[type, Mapping[str, int]]] = {
    Register: {"read": READ, "write": WRITE},
    CasRegister: {"read": READ, "write": WRITE, "cas": CAS},
    KeyValue: {"get": READ, "put": WRITE, "delete": WRITE, "cas": CAS, "append": APPEND},
}
"""The kind of each action, by exact model type. Subclasses are excluded because they may override the behavior."""


class Cells:
    """The signatures and values of a history as integer codes. Null is 0, false is 1 and true is 2."""

    def __init__(self, signatures: SignatureTable) -> None:
        self._signatures = signatures
        self._values: list[Value] = []
        self._numbers: dict[Any, int] = {}
        for value in (None, False, True):
            self._number(value)
        model = signatures.model
        self.cell = (
            self._number(model.initial()),
            self._number(model.absent_reads if isinstance(model, KeyValue) else None),
        )
        self._op_kinds = OP_KINDS[type(model)]
        self._encoded: list[tuple[int, int, int, int, bool]] = []

    def signatures(self) -> list[tuple[int, int, int, int, bool]]:
        """Return, for each signature, its kind, its two operands, its result and whether it is optional."""
        self._encoded += [
            self._encode(self._signatures[code]) for code in range(len(self._encoded), len(self._signatures))
        ]
        return self._encoded

    def texts(self) -> list[str | None]:
        """Return the text of each value (None if it is not a string), or an empty list if nothing is appended."""
        if APPEND not in [each[0] for each in self._encoded]:
            return []
        return [value if isinstance(value, str) else None for value in self._values]

    def _encode(self, signature: OpSignature) -> tuple[int, int, int, int, bool]:
        result = ANY if isinstance(signature.result, Missing) else self._number(signature.result)
        call = signature.call
        kind = IMPOSSIBLE if signature is BARRIER else self._op_kinds[call.action]
        if kind == CAS:
            old, new = old_and_new(call)
            return kind, self._number(old), self._number(new), result, signature.optional
        return kind, self._number(call.argument) if kind in {WRITE, APPEND} else 0, 0, result, signature.optional

    def _number(self, value: Value) -> int:
        number = self._numbers.setdefault(identity(value), len(self._values))
        if number == len(self._values):
            self._values.append(value)
        return number
