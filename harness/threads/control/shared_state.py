"""Shared state that outlives an object: globals, class attributes, closures, and everything reachable from them.

This state is restored before each run, so that all runs start alike. Locks that already exist in it are replaced with
ones that the scheduler can see.
"""

from __future__ import annotations

import dis
import functools
import sys
import types
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from threading import Semaphore, _RLock
from types import CellType, FunctionType, MappingProxyType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, Final, TypeAlias

from ....usercode.clocks import ELEMENTS_MAX
from ....usercode.local_functions import codes
from ....usercode.ownership import TEST_RUNNERS, is_user_file, is_user_module
from .locks import VisibleLock
from .patching import Substitute

OBJECTS_MAX: Final = 2_000
"""The maximum number of objects to visit. The traversal is breadth-first, so nearer objects come first."""

OBJECTS_WITH_IMPORTS_MAX: Final = 3_000
"""The higher limit for modules that are imported during a run, when the first may have been reached already."""

BUILDING_BLOCKS: Final = frozenset(
    {
        "asyncio.locks",
        "asyncio.queues",
        "weakref",
        "_weakrefset",
        "collections",
        "concurrent.futures.thread",
        "functools",
        "queue",
        "sched",
        "threading",
        "types",
    }
)
"""The standard library modules whose objects can hold shared state."""

ABSENT: Final = object()
"""The marker for a missing value."""

Contents: TypeAlias = Mapping[Any, Any]
Read: TypeAlias = Callable[[], Contents]
Write: TypeAlias = Callable[[Contents], None]


class SharedState:
    """The state that is reachable from an object's factory and methods, but is not created with the object.

    Args:
        substitute: Returns the replacement that controlled threads should see for a value.

    Attributes:
        has_virtual_timestamps: Whether a module read the clock of a run while that run imported it.
    """

    def __init__(self, substitute: Substitute) -> None:
        self._substitute, self.has_virtual_timestamps = substitute, False
        self._seen: dict[int, object] = {}  # holds the objects, so that their ids are not reused
        self._queue: deque[object] = deque()
        self._undo: list[Callable[[], None]] = []
        self._restores: list[Callable[[], None]] = []

    def track_reachable(self, *roots: object, objects_max: int = OBJECTS_MAX) -> None:
        """Snapshot the current state of everything that is reachable from `roots`."""
        self._queue = deque(roots)
        while self._queue and len(self._seen) < objects_max:
            target = self._queue.popleft()
            if id(target) not in self._seen and _package_of(target) not in TEST_RUNNERS:
                self._seen[id(target)] = target
                with suppress(Exception):  # an object that cannot be inspected is left alone
                    self._visit(target)

    def track_imported(self, modules: Iterable[object], clock_reads: int) -> None:
        """Snapshot modules that a run has just imported."""
        self.has_virtual_timestamps |= clock_reads > 0
        self.track_reachable(*modules, objects_max=OBJECTS_WITH_IMPORTS_MAX)

    @contextmanager
    def restore_on_exit(self) -> Iterator[None]:
        """Restore the original state, including the original locks, after the block."""
        try:
            yield
        finally:
            self.restore()
            for undo in self._undo:
                undo()

    def restore(self) -> None:
        """Restore the state from before the first run."""
        for restore in self._restores:
            restore()

    def _visit(self, target: Any) -> None:
        match target:
            case VisibleLock():
                is_taken = target.locked() and not _is_held_in_run(target)
                self._restores.append(functools.partial(target.reset, is_taken=is_taken))
            case _RLock() if _is_held_in_run(lock := vars(target)["_block"]):
                self._restores.append(functools.partial(vars(target).update, _owner=None, _count=0))
                self._queue.append(lock)
            case type() if is_user_module(_module_of(target)):
                self._track(functools.partial(_attributes, target), functools.partial(_set_attributes, target))
                self._queue += (*target.__mro__, type(target))
            case ModuleType() if is_user_module(target.__name__):
                self._track_names(vars(target), vars(target))
            case FunctionType() if is_user_file(target.__code__.co_filename):
                names = [name for code in codes([target]) for name in code.co_names]
                self._track_names(target.__globals__, names)
                self._queue += (sys.modules.get(name) for name in names)  # it may import them when it runs
                self._queue += _find_relative_imports(target)
                self._queue += (target.__closure__ or (), target.__kwdefaults__, vars(target))
                if target.__defaults__:  # as in `timer=time.monotonic`
                    self._track(
                        lambda: dict(enumerate(target.__defaults__ or ())),
                        lambda saved: setattr(target, "__defaults__", tuple(saved.values())),
                    )
            case CellType():
                self._track(functools.partial(_cell, target), functools.partial(_set_cell, target))
            case dict() | list() | set() | deque() if len(target) <= ELEMENTS_MAX:
                self._track(functools.partial(_elements, target), functools.partial(_set_elements, target))
                if isinstance(target, defaultdict):
                    self._track(
                        lambda: {"": target.default_factory},
                        lambda saved: setattr(target, "default_factory", saved[""]),
                    )
            case tuple() if len(target) <= ELEMENTS_MAX:
                self._queue += target
            case property():
                self._queue += (target.fget, target.fset, target.fdel)
            case staticmethod() | classmethod() | MethodType():
                self._queue += (target.__func__, getattr(target, "__self__", None))
            case functools.partial():
                self._queue += (target.func, target.args, target.keywords)
            case functools._lru_cache_wrapper():  # noqa: SLF001  # its type has no other name
                self._queue.append(target.__wrapped__)
                if not target.cache_info().currsize:
                    self._restores.append(target.cache_clear)
            case _ if type(target) is types.LazyImportType:  # bound by `lazy import`, and not used yet
                name = repr(target).split("'")[1]  # no attribute has it, and resolving would import the module
                self._queue += (sys.modules.get(name), sys.modules.get(name.rpartition(".")[0]))
            case ThreadPoolExecutor():
                # Its existing workers are not controlled, so make it start new ones.
                fresh = {"_threads": set(), "_idle_semaphore": Semaphore(0)}
                self._track(functools.partial(_state, target), functools.partial(_set_state, target), fresh)
            case _ if is_user_module(_module_of(type(target))) or _module_of(type(target)) in BUILDING_BLOCKS:
                self._track(functools.partial(_state, target), functools.partial(_set_state, target))
                self._queue.append(type(target))

    def _track_names(self, variables: dict[str, Any], names: Iterable[str]) -> None:
        """Track these variables of a module."""
        tracked = [name for name in dict.fromkeys(names) if not name.startswith("__")]
        self._track(
            lambda: {name: variables.get(name, ABSENT) for name in tracked}, functools.partial(_set_names, variables)
        )

    def _track(self, read: Read, write: Write, overrides: Contents = MappingProxyType({})) -> None:
        """Snapshot an object's contents, with `overrides` applied, and restore them before each run."""
        original = read()
        saved = {**{key: self._substitute(value) for key, value in original.items()}, **overrides}
        if not _is_same(saved, original):
            write(saved)
            self._undo.append(lambda: write(original))

        def restore() -> None:
            if not _is_same(read(), saved):
                write(saved)

        self._restores.append(restore)
        self._queue += saved.values()


def _is_held_in_run(lock: VisibleLock) -> bool:
    """Return whether a thread of the current run holds the lock, as it may while it imports a module."""
    return lock.taken is not None and not lock.taken[0].has_exited


def _find_relative_imports(function: FunctionType) -> Iterator[object]:
    """Yield the loaded modules of its own package that a function may import when it runs."""
    importing = [code for code in codes([function]) if dis.opmap["IMPORT_NAME"] in code.co_code[::2]]
    package = function.__globals__.get("__package__")
    while package:
        yield from (sys.modules.get(f"{package}.{name}") for code in importing for name in code.co_names)
        package = package.rpartition(".")[0]


def _is_same(one: Contents, other: Contents) -> bool:
    """Return whether both hold identical (not merely equal) values in the same order."""
    return len(one) == len(other) and all(
        value is other_value and (key is other_key or key == other_key)
        for (key, value), (other_key, other_value) in zip(one.items(), other.items(), strict=True)
    )


# --- reading and writing the contents of objects


def _set_names(variables: dict[str, Any], saved: Contents) -> None:
    for name, value in saved.items():
        if value is ABSENT:
            variables.pop(name, None)
        else:
            variables[name] = value


def _cell(cell: CellType) -> Contents:
    try:
        return {"": cell.cell_contents}
    except ValueError:
        return {}


def _set_cell(cell: CellType, saved: Contents) -> None:
    if saved:
        cell.cell_contents = saved[""]
    else:
        del cell.cell_contents


def _package_of(target: Any) -> str:
    """Return the package that defines a module, class or function, or else the object's class."""
    kind = type(target)
    name = (
        target.__name__ if kind is ModuleType else _module_of(target if issubclass(kind, type | FunctionType) else kind)
    )
    return str(name).partition(".")[0]


def _module_of(kind: type) -> str:
    """Return the module of a class, or "" if it defines `__module__` for its instances, as zope.interface and proxies do."""
    name = getattr(kind, "__module__", None)
    return name if isinstance(name, str) else ""


def _attributes(owner: type) -> Contents:
    return {name: value for name, value in vars(owner).items() if name not in {"__dict__", "__weakref__", "__doc__"}}


def _set_attributes(owner: type, saved: Contents) -> None:
    now = _attributes(owner)
    with suppress(AttributeError, TypeError):  # a class may forbid it
        for name in [name for name in now if name not in saved]:
            type.__delattr__(owner, name)
        for name, value in saved.items():
            if now.get(name, ABSENT) is not value:
                type.__setattr__(owner, name, value)


def _slots(target: object) -> dict[str, MemberDescriptorType]:
    return {
        name: slot
        for each in type(target).__mro__
        if "__slots__" in vars(each)
        for name, slot in vars(each).items()
        if isinstance(slot, MemberDescriptorType)
    }


def _state(target: Any) -> Contents:
    saved = {name: getattr(target, name, ABSENT) for name in _slots(target)}
    return {**saved, **getattr(target, "__dict__", {})}


def _set_state(target: Any, saved: Contents) -> None:
    slots = _slots(target)
    for name, slot in slots.items():
        if saved[name] is not ABSENT:
            slot.__set__(target, saved[name])
        elif getattr(target, name, ABSENT) is not ABSENT:
            slot.__delete__(target)
    if hasattr(target, "__dict__"):
        vars(target).clear()
        vars(target).update({name: value for name, value in saved.items() if name not in slots})


def _elements(target: Any) -> Contents:
    match target:
        case OrderedDict():
            return dict(OrderedDict.items(target))
        case dict():
            return dict(dict.items(target))
        case set():
            return {each: each for each in set.__iter__(target)}
    return dict(enumerate(target))


def _set_elements(target: Any, saved: Contents) -> None:
    """Set the contents through the built-in base class, so that no user code runs."""
    match target:
        case dict():
            base = OrderedDict if isinstance(target, OrderedDict) else dict
            base.clear(target)
            for key, value in saved.items():
                base.__setitem__(target, key, value)
        case set():
            set.clear(target)
            set.update(target, saved)
        case list():
            list.__setitem__(target, slice(None), list(saved.values()))
        case deque():
            deque.clear(target)
            deque.extend(target, saved.values())
