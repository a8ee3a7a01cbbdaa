"""Performs saved operations as method calls.

The argument of an operation is None if the call has no arguments, a scalar if that is the only one, an array of
positional arguments, or an object of keyword arguments with the positional ones under `*`.
"""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable, Iterable, Mapping, MappingView, Sequence
from functools import partial
from itertools import islice
from types import AsyncGeneratorType, GeneratorType, MappingProxyType
from typing import Any, Final, TypeAlias

from ....histories.errors import UsageError
from ....histories.values import Map, Value
from ..caller import CREATE, Instance
from ..plan import ThreadOperation
from .encoding import Codec, EarlierResult, Stub, find_imports, format_value
from .members import CALL, is_factory, is_function, is_property, name_of

DRAINED_MAX: Final = 100

Results: TypeAlias = dict[tuple[int | None, str], list[Any]]
"""The results of one run so far, by thread and method. The thread of the prefix and the suffix is None."""


class NotCalled(Exception):
    """The result of an operation that was skipped, because the earlier result that it takes does not exist."""


class MethodCaller:
    """A `Caller` whose actions are the names of methods, properties and attributes.

    Attributes:
        drained: The methods that have returned an iterator or a live view.
    """

    def __init__(self, factory: Any, *, is_async: bool = False) -> None:
        self.factory, self.is_async = factory, is_async
        self.drained: set[str] = set()
        self._is_factory = is_factory(factory)
        inner = factory.func if isinstance(factory, partial) else factory
        self._codec = Codec(inner.__name__ if inspect.ismodule(inner) else getattr(inner, "__module__", None) or "")
        self._names = {CREATE: name_of(factory)}
        if not self._is_factory and is_function(factory):
            self._names[CALL] = name_of(factory)
        self._reads: set[str] = set()

    def encode(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Value:
        """Return the argument of an operation that passes these values."""
        positional = tuple(map(self._codec.encode, args))
        if kwargs:
            named = {name: self._codec.encode(value) for name, value in kwargs.items()}
            return Map({"*": positional, **named} if positional else named)
        if len(positional) == 1 and isinstance(positional[0], (int, float, str)):
            return positional[0]
        return positional or None

    def decode(self, action: str, argument: Any) -> tuple[list[Any], dict[str, Any]]:
        """Return new positional and keyword arguments for an operation, or raise `UsageError`."""
        try:
            args, kwargs = _unpack(argument)
            return list(map(self._codec.decode, args)), {name: self._codec.decode(kwargs[name]) for name in kwargs}
        except UsageError as error:
            raise UsageError(f"cannot build the arguments of {action}: {error}") from error
        except Exception as error:  # the user's classes may raise anything
            raise UsageError(
                f"cannot build the arguments of {action}: {error!r}; if the plan or a class in it has changed, "
                "run the test again"
            ) from error

    @staticmethod
    def imports(operations: Iterable[ThreadOperation]) -> list[str]:
        """Return the code that building the arguments would import or call, as `module:name`. Import nothing."""
        arguments = [each.argument for each in operations]
        values = [list(each.values()) if isinstance(each, Mapping) else each for each in arguments]
        return sorted(set(find_imports(values)))

    def describe(self, operation: ThreadOperation, /) -> str:
        """Format an operation as a call, or as a name if it reads a property or an attribute."""
        action = operation.action
        if action in self._reads or (isinstance(self.factory, type) and is_property(self.factory, action)):
            return action
        args, kwargs = _unpack(operation.argument)
        parts = [*map(format_value, args), *(f"{name}={format_value(value)}" for name, value in kwargs.items())]
        return f"{self.display_name(action)}({', '.join(parts)})"

    def display_name(self, action: str) -> str:
        """Return the name under which calls of an action are shown."""
        return self._names.get(action, action)

    def create(self, argument: Any, /) -> Any:
        """Return a new `Instance`, or an awaitable of one."""
        if not self._is_factory:
            if CALL in self._names and hasattr(self.factory, "cache_clear"):
                # The contents of a cache that is written in C cannot be restored between runs.
                return self._then(self.factory.cache_clear(), lambda _: self._wrap(self.factory))
            return self._wrap(self.factory)
        args, kwargs = self.decode(CREATE, argument)
        target = self.factory(*args, **kwargs)
        return self._wrap(target) if isinstance(self.factory, type) else self._then(target, self._wrap)

    def _wrap(self, target: Any) -> Instance:
        if CALL not in self._names and is_function(target):
            self._names[CALL] = name_of(target)
        return Instance(target, partial(self._perform, target, {}, {}))

    def _then(self, result: Any, function: Callable[[Any], Any]) -> Any:
        """Apply `function` to a result, after awaiting it if necessary."""
        return _apply(result, function) if self.is_async and hasattr(type(result), "__await__") else function(result)

    def _perform(self, target: Any, results: Results, stubs: dict[str, Stub], operation: ThreadOperation) -> Any:
        action, thread = operation.action, None if operation.first or operation.last else operation.thread

        def resolve(value: Any) -> Any:
            if type(value) is Stub and isinstance(value.result, int | str | None):
                return stubs.setdefault(repr(value), value)  # a listener may be held weakly, or found by identity
            if type(value) is not EarlierResult:
                return value
            earlier = results.get((None if value.in_prefix else thread, value.method), [])
            if value.position >= len(earlier):
                raise NotCalled(f"{value.method} returned nothing to pass to {action}")
            return earlier[value.position]

        def finish(result: Any) -> Any:
            if result is not None and result is not False:
                results.setdefault((thread, action), []).append(result)
            return result if result is target else self._consume(action, result)

        args, kwargs = self.decode(action, operation.argument)
        member = target if action == CALL else getattr(target, action)
        if not callable(member) or is_property(type(target), action):
            self._reads.add(action)
            return self._then(member, finish)
        return self._then(member(*map(resolve, args), **{name: resolve(kwargs[name]) for name in kwargs}), finish)

    def _consume(self, action: str, result: Any) -> Any:
        """Run the code that a context manager, an iterator or a view defers."""
        kind = type(result)
        if kind.__module__ == "contextlib" and hasattr(kind, "__enter__"):
            with result:  # the value is not compared: a correct pool lends another item while the first is in use
                return None
        if kind.__module__ == "contextlib" and hasattr(kind, "__aenter__"):
            return _enter_and_leave(result)
        if not _is_lazy(kind):
            return result
        self.drained.add(action)
        if hasattr(kind, "__anext__"):
            return _drain(result)
        items = list(islice(result.items() if kind is MappingProxyType else result, DRAINED_MAX))
        if kind is GeneratorType:
            result.close()
        return items


def _unpack(argument: Any) -> tuple[Sequence[Any], dict[str, Any]]:
    if type(argument) in (dict, Map):
        named = {name: argument[name] for name in argument}
        return named.pop("*", ()), named
    if isinstance(argument, (list, tuple)):
        return argument, {}
    return () if argument is None else (argument,), {}


def _is_lazy(kind: type) -> bool:
    """Return whether `kind` is a view or a mere iterator, unlike a file or a cursor."""
    if issubclass(kind, (GeneratorType, AsyncGeneratorType, MappingProxyType, MappingView)):
        return True
    if not (hasattr(kind, "__next__") or hasattr(kind, "__anext__")):
        return False
    return kind.__module__ == "itertools" or all(name.startswith("_") for name in dir(kind))


async def _apply(awaitable: Awaitable[Any], function: Callable[[Any], Any]) -> Any:
    result = function(await awaitable)
    return await result if inspect.iscoroutine(result) else result


async def _enter_and_leave(manager: Any) -> None:
    async with manager:
        pass


async def _drain(iterator: Any) -> list[Any]:
    items = []
    async for item in iterator:
        items.append(item)
        if len(items) == DRAINED_MAX:
            break
    if isinstance(iterator, AsyncGeneratorType):
        await iterator.aclose()
    return items
