"""Replaces functions and classes of the standard library for the rest of the process."""

from __future__ import annotations

import sys
from functools import partial, update_wrapper
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, Final

PACKAGE: Final = __name__.rpartition(".runtime.")[0]

_replacements: Final[dict[int, tuple[Any, Any]]] = {}


class _Unbound(partial[Any]):
    """A function that does not become a method in a class, as a built-in function does not."""

    def __get__(self, *_: Any) -> Any:
        return self

    def __reduce__(self) -> str:
        return str(vars(self)["__name__"])


def patch(owner: Any, /, **replacements: Any) -> None:
    """Replace those of the named attributes that a module or class has on this platform."""
    for name, replacement in replacements.items():
        if (original := getattr(owner, name, None)) is None:
            continue
        value = replacement
        if isinstance(original, BuiltinFunctionType) and isinstance(value, FunctionType | partial):
            value = update_wrapper(_Unbound(value), original)
        if isinstance(owner, ModuleType) and callable(original):
            _replacements[id(original)] = original, value
        setattr(owner, name, value)


def patch_aliases() -> None:
    """Apply the patches to names that were bound with `from ... import`. The runtime's own names keep the originals."""
    for module_name, module in list(sys.modules.items()):
        if not module_name.startswith(PACKAGE) and isinstance(module, ModuleType):
            names = vars(module)
            names.update({name: _replacements[id(old)][1] for name, old in names.items() if id(old) in _replacements})
    _replacements.clear()
