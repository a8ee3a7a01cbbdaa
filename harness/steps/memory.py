"""Snapshots of a node's memory, and the differences between them.

No method of the user's is called, not even `__repr__` or `__eq__`: values are read through the built-in types, and
compared by identity. A snapshot shares every unchanged part with the previous one. Taking it costs one comparison for
each mutable object, and the limits below bound that number.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable, Iterator
from enum import Enum
from functools import lru_cache, partial
from itertools import islice
from operator import is_
from types import MappingProxyType, MemberDescriptorType, MethodType, SimpleNamespace
from typing import Any, Final, Literal, NamedTuple, TypeAlias, cast

import msgspec

from ...histories.steps import Branch, Change, Tree, format_tree
from ...histories.values import Map
from ...impl.node import Context
from ...usercode.ownership import PACKAGE, is_user_module
from ..programs.bridge.packets import Packet, StoredJson
from .gob import gob_size, unwrap_call

ITEMS_MAX: Final = 500
"""The number of items shown of one collection."""
MUTABLE_ITEMS_MAX: Final = 50
"""The number of mutable items of one collection whose contents are shown. The others show only their class."""
OBJECTS_MAX: Final = 1_000
"""The number of objects and collections that one snapshot visits."""
DEPTH_MAX: Final = 12
LEAF_WIDTH: Final = 100
"""The length up to which an immutable value is one piece of text."""
TEXT_WIDTH: Final = 400
"""The length at which a string, a message or a stored value is cut."""
TEXT_OBJECTS_MAX: Final = 100
"""The number of objects and collections that are visited for such a text."""

SCALARS: Final = (type(None), bool, int, float, complex, str, bytes, range)
PRINTABLE_MODULES: Final = frozenset({"datetime", "decimal", "fractions", "ipaddress", "uuid"})
"""Modules whose values are immutable, and have a `repr` without an address."""

Path: TypeAlias = tuple[str, ...]


class Shape(NamedTuple):
    """The way to read the instances of a class.

    Attributes:
        kind: How the parts are named.
        read: Returns a list of the values, preceded by as many keys if the kind is `object` or `mapping`.
        size: Returns the number of items of a collection.
    """

    kind: Literal["object", "mapping", "sequence", "set"]
    read: Callable[[Any], list[Any]]
    is_frozen: bool
    size: Callable[[Any], int] = lambda _: 0


class Snapshot(msgspec.Struct):
    """A value as it was at one moment.

    Attributes:
        contents, size: What its `Shape` returned.
        parts: The snapshots of its parts by path segment.
        mutable: The segments of the parts that may change.
        is_constant: Whether it is deeply immutable.
    """

    value: Any
    tree: Tree
    is_constant: bool = True
    contents: list[Any] | None = None
    size: int = 0
    parts: dict[str, Snapshot] = {}
    mutable: tuple[str, ...] = ()


class Walk:
    """One traversal of a value. A mutable object that it meets again is shown as a reference to the first place."""

    def __init__(self, objects_max: int = OBJECTS_MAX) -> None:
        self._objects_max = objects_max
        self._seen: dict[int, Path] = {}
        self.objects = 0

    def snapshot(self, value: Any, old: Snapshot | None = None, path: Path = ()) -> Snapshot:
        """Return a snapshot of `value`. It is `old` itself if nothing has changed."""
        kind: type = type(value)
        shape = _shape_of(kind)
        if shape is None:
            return Snapshot(value, _leaf(value))
        self.objects += 1
        first = path if shape.is_frozen else self._seen.setdefault(id(value), path)
        if first is not path:
            return Snapshot(value, f"<same as {Change(first).name or 'self'}>", is_constant=False)
        if len(path) >= DEPTH_MAX or self.objects > self._objects_max:
            return Snapshot(value, f"<{type(value).__name__}>", is_constant=False)
        contents, size = shape.read(value), shape.size(value)
        if old is None or old.value is not value or not _is_same(contents, old.contents):
            parts = self._snapshot_parts(shape, contents, {} if old is None else old.parts, path)
            return _assemble(value, shape, contents, size, parts)
        parts = old.parts
        for name in old.mutable:
            part = parts[name]
            if (new := self.snapshot(part.value, part, (*path, name))) is not part and _differs(new, part):
                parts = dict(parts) if parts is old.parts else parts
                parts[name] = new
        return old if parts is old.parts and size == old.size else _assemble(value, shape, contents, size, parts)

    def _snapshot_parts(
        self, shape: Shape, contents: list[Any], earlier: dict[str, Snapshot], path: Path
    ) -> dict[str, Snapshot]:
        parts, mutable = {}, 0
        for name, value in _name_parts(shape, contents).items():
            part = earlier.get(name)
            if part is None or part.value is not value or not part.is_constant:
                part = self.snapshot(value, part, (*path, name))
                mutable += not part.is_constant
                if mutable > MUTABLE_ITEMS_MAX and not part.is_constant and shape.kind != "object":
                    part = Snapshot(value, f"<{type(value).__name__}>")
            parts[name] = part
        return parts


def _is_same(contents: list[Any], old: list[Any] | None) -> bool:
    return old is not None and len(contents) == len(old) and all(map(is_, contents, old))


def _differs(new: Snapshot, old: Snapshot) -> bool:
    return new.contents is not None or new.tree != old.tree


def _assemble(value: Any, shape: Shape, contents: list[Any], size: int, parts: dict[str, Snapshot]) -> Snapshot:
    items = {name: part.tree for name, part in parts.items()}
    if size > len(items):
        items["..."] = f"<{size - len(items)} more>"
    tree: Tree = Branch("dict" if type(value) in {Map, MappingProxyType} else type(value).__name__, items)
    mutable = tuple(name for name, part in parts.items() if not part.is_constant)
    is_constant = shape.is_frozen and not mutable
    if is_constant and len(text := format_tree(tree, LEAF_WIDTH + 1)) <= LEAF_WIDTH:
        tree = text
    return Snapshot(value, tree, is_constant, contents, size, parts, mutable)


def _name_parts(shape: Shape, contents: list[Any]) -> dict[str, Any]:
    """Return the parts by path segment, in an order that does not depend on hashes."""
    if shape.kind == "sequence":
        return {f"[{index}]": part for index, part in enumerate(contents)}
    half = len(contents) // 2
    pairs = zip(contents[:half], contents[half:], strict=True) if shape.kind != "set" else ()
    if shape.kind == "object":
        return {segment: part for name, part in pairs if (segment := _segment(name, cast("type", type(part))))}
    named = [(f"[{describe(key)}]", part) for key, part in pairs]
    if shape.kind == "set":
        named = [(f"{{{text}}}", Text(text)) for text in map(describe, contents)]
    parts: dict[str, Any] = {}
    for name, part in sorted(named, key=lambda pair: (len(pair[0]), pair[0])):
        parts[f"{name}#{len(parts)}" if name in parts else name] = part  # different keys may look the same
    return parts


@lru_cache(maxsize=4096)
def _segment(name: str, kind: type) -> str:
    """Return the path segment of an attribute, or "" for a method, the context, the outbox, the clock or the RNG."""
    is_runtime = kind in {Context, MethodType} or str(kind.__module__).startswith(f"{PACKAGE}.harness.")
    return "" if is_runtime or str(name).startswith("_upheld_") else f".{name}"


class Text(str):
    """Text that is shown as it is, without quotes."""

    __slots__ = ()


def describe(value: Any) -> str:
    """Return a value as one line of bounded length."""
    kind = type(value)
    if kind in SCALARS:
        return _leaf(value)
    if kind is StoredJson:
        return _describe_json(msgspec.json.decode(value.json))
    if issubclass(kind, Packet):
        named = unwrap_call(value.fields).items()
        text = ", ".join(f"{name}={_describe_json(field)}" for name, field in named if name != "type")
        return format_tree(f"{kind.__name__}({text})", TEXT_WIDTH)
    if issubclass(kind, msgspec.Struct):  # most messages are flat, and take this shortcut
        fields = [(name, getattr(value, name, ...)) for name in kind.__struct_fields__]
        if all(type(field) in SCALARS for _, field in fields):
            text = ", ".join(f"{name}={_leaf(field)}" for name, field in fields)
            return format_tree(f"{kind.__name__}({text})", TEXT_WIDTH)
    return format_tree(Walk(TEXT_OBJECTS_MAX).snapshot(value).tree, TEXT_WIDTH)


def _describe_json(value: Any) -> str:
    size = gob_size(value) if isinstance(value, str) else 0
    return f"<{size} bytes of gob>" if size else describe(value)


def _leaf(value: Any) -> str:
    kind = type(value)
    if value is None or kind is bool or (kind is int and abs(value) < 1 << 64) or (kind is str and len(value) < 32):
        return repr(value)
    if kind is Text:
        return str(value)
    if issubclass(kind, Enum):
        return f"{kind.__name__}.{value._name_}"
    if issubclass(kind, int) and int.bit_length(value) > TEXT_WIDTH:
        return f"<int of {int.bit_length(value)} bits>"
    base: Any
    for base in (kind,) if kind.__module__ in PRINTABLE_MODULES and not is_user_module(kind.__module__) else SCALARS:
        if issubclass(kind, base):
            return format_tree(base.__repr__(value), TEXT_WIDTH)
    return f"<{kind.__name__}>"


@lru_cache(maxsize=4096)
def _shape_of(kind: type) -> Shape | None:
    """Return the shape of a class, or None if its instances are shown as a single piece of text."""
    if issubclass(kind, (*SCALARS, Enum, type)):
        return None
    if issubclass(kind, tuple) and hasattr(kind, "_fields"):
        return Shape("object", lambda value: [*kind._fields, *tuple.__iter__(value)], is_frozen=True)
    base: Any
    for base in (dict, Map, MappingProxyType):
        if issubclass(kind, base):
            return Shape("mapping", partial(_read_mapping, base), base is Map, base.__len__)
    for base in (list, tuple, deque, bytearray):
        if issubclass(kind, base):
            return Shape("sequence", partial(_read_sequence, base), base is tuple, base.__len__)
    for base in (set, frozenset):
        if issubclass(kind, base):
            return Shape("set", partial(_read_set, base), base is frozenset, base.__len__)
    return _shape_of_object(kind)


def _shape_of_object(kind: type) -> Shape | None:
    module = str(kind.__module__)
    is_standard = module.partition(".")[0] in sys.stdlib_module_names and not is_user_module(module)
    if (is_standard and kind is not SimpleNamespace) or module.startswith(f"{PACKAGE}.harness."):
        return None
    members = {name: each for base in reversed(kind.__mro__) for name, each in vars(base).items()}
    slots = {name: each for name, each in members.items() if type(each) is MemberDescriptorType and name[:2] != "__"}
    if not slots and "__dict__" not in members and not issubclass(kind, msgspec.Struct):
        return None
    options = members.get("__dataclass_params__")
    if issubclass(kind, msgspec.Struct):
        options, slots = kind.__struct_config__, {name: members[name] for name in kind.__struct_fields__}
    return Shape("object", partial(_read_object, slots, members.get("__dict__")), getattr(options, "frozen", False))


def _read_object(slots: dict[str, Any], attributes: Any, value: Any) -> list[Any]:
    fields = {} if attributes is None or isinstance(attributes, property) else attributes.__get__(value)
    if slots:
        fields = dict(fields)
        for name, slot in slots.items():
            try:
                fields[name] = slot.__get__(value)
            except AttributeError:  # the slot is empty
                continue
    return [*fields, *fields.values()]


def _read_mapping(base: Any, value: Any) -> list[Any]:
    return [*islice(base.keys(value), ITEMS_MAX), *islice(base.values(value), ITEMS_MAX)]


def _read_sequence(base: Any, value: Any) -> list[Any]:
    return list(islice(base.__iter__(value), ITEMS_MAX))


def _read_set(base: Any, value: Any) -> list[Any]:
    """Return no members of a large set, because the first ones depend on the hash seed."""
    return list(base.__iter__(value)) if base.__len__(value) <= ITEMS_MAX else []


def differences(old: Tree | None, new: Tree | None, path: Path = ()) -> Iterator[Change]:
    """Yield the changes that turn one tree into another."""
    if isinstance(old, Branch) and isinstance(new, Branch) and old.type == new.type:
        for name in () if old is new else {**old.items, **new.items}:
            before, after = old.items.get(name), new.items.get(name)
            if before is not after:
                yield from differences(before, after, (*path, name))
    elif old != new:
        yield Change(path, old, new)
