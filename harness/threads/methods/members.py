"""Static inspection of a factory and of the object that it creates."""

from __future__ import annotations

import inspect
import threading
from collections import deque
from functools import partial
from numbers import Number
from types import MemberDescriptorType, ModuleType
from typing import Any, Final, Literal, NamedTuple, get_origin

from ....usercode.signatures import signature_of
from .encoding import Stub

CALL: Final = "__call__"
OPERATORS: Final = (
    "__getitem__",
    "__setitem__",
    "__delitem__",
    "__contains__",
    "__len__",
    "__next__",
    "__anext__",
    CALL,
)
PROTOCOLS: Final = {
    "__enter__": "`with`",
    "__aenter__": "`async with`",
    "__iter__": "`for`",
    "__aiter__": "`async for`",
    "__reversed__": "`reversed`",
    "__await__": "`await`",
    "__bool__": "`bool`",
    "__iadd__": "`+=`",
    "__isub__": "`-=`",
    "__ior__": "`|=`",
    "__iand__": "`&=`",
    "__getattr__": "the attributes that it provides",
    "__get__": "the object as a descriptor",
}
"""The special methods that are not called by default, each with the code that would call it."""
PLAIN_DATA: Final = (Number, str, bytes, bytearray, list, tuple, dict, set, frozenset, deque, type(None))
WRAPPER_METHODS: Final = ("clear", "invalidate", "delete", "evict", "reset")
"""Words in the names of the members of a decorated function that are called by default."""


class Member(NamedTuple):
    """A method, property or data attribute.

    Attributes:
        function: For a method, a callable with its signature. It is only inspected.
        is_public: Whether it is considered without being named by the user.
        left_out: The reason why it is not called by default, or "".
        is_static: Whether it is a class method or a static method, and so could be a constructor.
    """

    kind: Literal["method", "property", "attribute"]
    function: Any = None
    is_public: bool = True
    left_out: str = ""
    is_static: bool = False


def is_function(target: Any) -> bool:
    """Return whether `target` is a function, decorated or not."""
    return callable(target) and (inspect.isroutine(target) or isinstance(target, partial) or _is_decorated(target))


def _is_decorated(target: Any) -> bool:
    return inspect.getattr_static(target, "__wrapped__", None) is not None


def is_factory(factory: Any) -> bool:
    """Return whether `factory` creates the object under test, instead of being that object."""
    inner = factory.func if isinstance(factory, partial) else factory
    if isinstance(get_origin(inner) or inner, type):
        return True
    return (
        is_function(factory) and not _is_decorated(factory) and not any(map(is_required, parameters_of(factory) or ()))
    )


def parameters_of(function: Any) -> list[inspect.Parameter] | None:
    """Return the parameters of a callable, or None if they are unknown, as for many built-in methods."""
    try:
        return list(signature_of(function).parameters.values())
    except TypeError, ValueError:
        return None


def is_required(parameter: inspect.Parameter) -> bool:
    """Return whether every call must pass the parameter."""
    is_variadic = parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
    return parameter.default is parameter.empty and not is_variadic


def is_property(owner: type, name: str) -> bool:
    """Return whether a class defines `name` as a property, cached or not."""
    for base in owner.__mro__:
        if name in vars(base):
            kind = type(vars(base)[name])
            return kind is not MemberDescriptorType and (
                hasattr(kind, "__set__") or "property" in kind.__name__.lower()
            )
    return False


def name_of(target: Any) -> str:
    """Return the name of a class, function or module, or else that of the object's class."""
    if isinstance(target, partial):
        return name_of(target.func)
    is_named = isinstance(target, (type, ModuleType)) or is_function(target)
    return str(getattr(target, "__name__", "function")) if is_named else type(target).__name__


def attributes_of(target: Any) -> dict[str, Any]:
    """Return the instance dictionary of an object, or an empty one if it has none."""
    return vars(target) if type(target).__dictoffset__ else {}


def uncalled_protocols(target: Any) -> list[tuple[str, str]]:
    """Return the items of `PROTOCOLS` that an object implements."""
    names = () if is_function(target) else dir(type(target))
    return [(name, use) for name, use in PROTOCOLS.items() if name in names]


def list_members(target: Any) -> dict[str, Member]:
    """Return all members of an object, sorted by name, without evaluating its properties."""
    own = attributes_of(target)
    members = {name: _inspect(target, name, is_own=name in own) for name in sorted({*dir(type(target)), *own})}
    if is_function(target):
        for name, member in members.items():
            if member.kind != "method" or not any(word in name for word in WRAPPER_METHODS):
                members[name] = member._replace(left_out="inspects, configures or closes the decorator")
        members[CALL] = Member("method", target)
    if isinstance(target, threading.Barrier):
        # It is read without the lock, and so can count a thread that only passes through.
        members["n_waiting"] = members["n_waiting"]._replace(left_out="is approximate by design")
    return members


def _inspect(target: Any, name: str, *, is_own: bool) -> Member:
    value: Any = inspect.getattr_static(target, name, None)
    is_public = not name.startswith("_") or name in OPERATORS
    if is_property(type(target), name):
        return Member("property", is_public=is_public)
    if isinstance(value, MemberDescriptorType):
        try:
            value, is_own = value.__get__(target), True
        except AttributeError:  # an empty slot
            value = None
    is_bound = not is_own and hasattr(type(value), "__get__")
    if not (callable(value) or is_bound):
        is_state = isinstance(value, PLAIN_DATA) and not name.isupper() and name not in OPERATORS
        return Member("attribute", is_public=is_public and is_state)
    if isinstance(target, ModuleType):
        exported = vars(target).get("__all__")
        is_public &= name in exported if exported else getattr(value, "__module__", None) == target.__name__
    elif isinstance(value, Stub) or (inspect.isbuiltin(value) and isinstance(value.__self__, ModuleType)):
        is_public = False  # a setting, such as a callback or a clock
    is_public &= is_bound or is_function(value)
    is_static = isinstance(value, (classmethod, staticmethod, type(vars(dict)["fromkeys"])))
    function = getattr(value, "__func__", value) if is_static else value
    left_out = ""
    if inspect.getattr_static(function, "__deprecated__", None) is not None:
        left_out = "is deprecated"
    elif inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        left_out = "returns an iterator or a live view"
    if is_bound and not isinstance(value, staticmethod):
        function = function if callable(function) else getattr(function, "__wrapped__", None)
        function = partial(function, None) if callable(function) else None
    return Member("method", function, is_public, left_out, is_static)
