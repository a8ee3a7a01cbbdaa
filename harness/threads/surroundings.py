"""What outlives an object: globals, attributes of classes, variables of functions, and whatever these hold.

Each run has to begin as the first one did, whatever threads have left there in the one before. And a lock that was made there
long ago has to be one that the scheduler sees.
"""

from __future__ import annotations

import functools
import sys
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from threading import Semaphore
from types import CellType, FunctionType, MappingProxyType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, Final, TypeAlias

from .locks import Visible, VisibleLock
from .points import codes, is_own, is_own_module

THINGS_MAX: Final = 2_000
"""So many things are looked at; those that are nearer to the object come first."""

ELEMENTS_MAX: Final = 10_000
"""A collection of more elements is taken for a table that nobody changes."""

BUILDING_BLOCKS: Final = frozenset(
    {"collections", "concurrent.futures.thread", "functools", "queue", "threading", "types"}
)
"""Modules of the standard library whose objects hold what threads share."""

RUNNERS: Final = frozenset({"_pytest", "pytest", "pluggy", "execnet", "xdist"})
"""Who runs a test has a life of its own."""

GONE: Final = object()
"""In the place of a value that is not there."""

Contents: TypeAlias = Mapping[Any, Any]
Read: TypeAlias = Callable[[], Contents]
Write: TypeAlias = Callable[[Contents], None]


class Surroundings:
    """All that can be reached from what makes and uses an object, but is not made with it.

    Args:
        visible: what threads under control should find in the place of a value.
    """

    def __init__(self, visible: Visible) -> None:
        self._visible = visible
        self._seen: dict[int, object] = {}  # with the things, so that no other one gets their ids
        self._next: deque[object] = deque()
        self._undo: list[Callable[[], None]] = []
        self._restores: list[Callable[[], None]] = []

    def reach(self, *roots: object) -> None:
        """Take what can be reached from here into account, as it is now."""
        self._next += roots
        while self._next and len(self._seen) < THINGS_MAX:
            thing = self._next.popleft()
            if id(thing) not in self._seen and type(thing).__module__.partition(".")[0] not in RUNNERS:
                self._seen[id(thing)] = thing
                with suppress(Exception):  # what does not let itself be looked at stays as it is
                    self._visit(thing)

    @contextmanager
    def borrowed(self) -> Iterator[None]:
        """After the block all is as it was found."""
        try:
            yield
        finally:
            self.restore()
            for undo in self._undo:
                undo()

    def restore(self) -> None:
        """Let all be as it was before the first run."""
        for restore in self._restores:
            restore()

    def _visit(self, thing: Any) -> None:
        match thing:
            case VisibleLock():
                self._restores.append(functools.partial(thing.reset, is_taken=thing.locked()))
            case type() if is_own_module(thing.__module__):
                self._keep(functools.partial(_attributes, thing), functools.partial(_set_attributes, thing))
                self._next += thing.__mro__
            case ModuleType() if is_own_module(thing.__name__):
                self._names(vars(thing), vars(thing))
            case FunctionType() if is_own(thing.__code__.co_filename):
                names = [name for code in codes([thing]) for name in code.co_names]
                self._names(thing.__globals__, names)
                self._next += (sys.modules.get(name) for name in names)  # it may import them when it runs
                self._next += (thing.__closure__ or (), thing.__defaults__, thing.__kwdefaults__, vars(thing))
            case CellType():
                self._keep(functools.partial(_cell, thing), functools.partial(_set_cell, thing))
            case dict() | list() | set() | deque() if len(thing) <= ELEMENTS_MAX:
                self._keep(functools.partial(_elements, thing), functools.partial(_set_elements, thing))
            case tuple():
                self._next += thing
            case property():
                self._next += (thing.fget, thing.fset, thing.fdel)
            case staticmethod() | classmethod() | MethodType():
                self._next += (thing.__func__, getattr(thing, "__self__", None))
            case functools.partial():
                self._next += (thing.func, thing.args, thing.keywords)
            case functools._lru_cache_wrapper():  # noqa: SLF001  # its type has no other name
                self._next.append(thing.__wrapped__)
                if not thing.cache_info().currsize:
                    self._restores.append(thing.cache_clear)
            case ThreadPoolExecutor():
                fresh = {
                    "_threads": set(),
                    "_idle_semaphore": Semaphore(0),
                }  # whoever works for it now is not under control
                self._keep(functools.partial(_state, thing), functools.partial(_set_state, thing), fresh)
            case _ if is_own_module(type(thing).__module__) or type(thing).__module__ in BUILDING_BLOCKS:
                self._keep(functools.partial(_state, thing), functools.partial(_set_state, thing))
                self._next.append(type(thing))

    def _names(self, variables: dict[str, Any], names: Iterable[str]) -> None:
        """These of the variables of a module."""
        wanted = [name for name in dict.fromkeys(names) if not name.startswith("__")]
        self._keep(
            lambda: {name: variables.get(name, GONE) for name in wanted}, functools.partial(_set_names, variables)
        )

    def _keep(self, read: Read, write: Write, instead: Contents = MappingProxyType({})) -> None:
        """Look at what a thing holds, and let it hold the same in the beginning of each run, but for what is named."""
        found = read()
        held = {**{key: self._visible(value) for key, value in found.items()}, **instead}
        if not _is_same(held, found):
            write(held)
            self._undo.append(lambda: write(found))

        def restore() -> None:
            if not _is_same(read(), held):
                write(held)

        self._restores.append(restore)
        self._next += held.values()


def _is_same(one: Contents, other: Contents) -> bool:
    """Whether they hold the same things, and not just equal ones, in the same order."""
    return len(one) == len(other) and all(
        value is like and (key is same or key == same)
        for (key, value), (same, like) in zip(one.items(), other.items(), strict=True)
    )


# --- what things hold, and how they come to hold something else


def _set_names(variables: dict[str, Any], held: Contents) -> None:
    for name, value in held.items():
        if value is GONE:
            variables.pop(name, None)
        else:
            variables[name] = value


def _cell(cell: CellType) -> Contents:
    try:
        return {"": cell.cell_contents}
    except ValueError:
        return {}


def _set_cell(cell: CellType, held: Contents) -> None:
    if held:
        cell.cell_contents = held[""]
    else:
        del cell.cell_contents


def _attributes(owner: type) -> Contents:
    return {name: value for name, value in vars(owner).items() if name not in {"__dict__", "__weakref__", "__doc__"}}


def _set_attributes(owner: type, held: Contents) -> None:
    now = _attributes(owner)
    with suppress(AttributeError, TypeError):  # a class may forbid it
        for name in [name for name in now if name not in held]:
            type.__delattr__(owner, name)
        for name, value in held.items():
            if now.get(name, GONE) is not value:
                type.__setattr__(owner, name, value)


def _slots(thing: object) -> dict[str, MemberDescriptorType]:
    return {
        name: slot
        for each in type(thing).__mro__
        if "__slots__" in vars(each)
        for name, slot in vars(each).items()
        if isinstance(slot, MemberDescriptorType)
    }


def _state(thing: Any) -> Contents:
    held = {name: getattr(thing, name, GONE) for name in _slots(thing)}
    return {**held, **getattr(thing, "__dict__", {})}


def _set_state(thing: Any, held: Contents) -> None:
    slots = _slots(thing)
    for name, slot in slots.items():
        if held[name] is not GONE:
            slot.__set__(thing, held[name])
        elif getattr(thing, name, GONE) is not GONE:
            slot.__delete__(thing)
    if hasattr(thing, "__dict__"):
        vars(thing).clear()
        vars(thing).update({name: value for name, value in held.items() if name not in slots})


def _elements(thing: Any) -> Contents:
    match thing:
        case OrderedDict():
            return dict(OrderedDict.items(thing))
        case dict():
            return dict(dict.items(thing))
        case set():
            return {each: each for each in set.__iter__(thing)}
    return dict(enumerate(thing))


def _set_elements(thing: Any, held: Contents) -> None:
    """By what the class is built on, so that no code of the user runs."""
    match thing:
        case dict():
            base = OrderedDict if isinstance(thing, OrderedDict) else dict
            base.clear(thing)
            for key, value in held.items():
                base.__setitem__(thing, key, value)
        case set():
            set.clear(thing)
            set.update(thing, held)
        case list():
            list.__setitem__(thing, slice(None), list(held.values()))
        case deque():
            deque.clear(thing)
            deque.extend(thing, held.values())
