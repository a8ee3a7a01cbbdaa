"""Describes what a program can do with the names in `public.toml`, in the format of `names.txt`.

`python tests/promises/surface.py [NAME...]` prints the lines for the given full names, or for all.

upheld.parse(text, *, header=...)                can be called so; what has dots may be left out
upheld.Run has digest, evidence, plan            has these attributes
upheld.UsageError is a upheld.UpheldError        is caught, or recognised, as that
upheld.impl.node.Error is upheld.Error           is the same thing
case upheld.Refuted(anomaly)                     matches so, without the names of its attributes
"""

from __future__ import annotations

import inspect
import sys
import tomllib
from collections.abc import Collection, Iterator
from enum import Enum
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import msgspec

import upheld

TABLES: Final = tomllib.loads(Path(__file__).with_name("public.toml").read_text(encoding="utf-8"))

DOCUMENTED: Final = [f"{module}.{name}" for module, names in TABLES["documented"].items() for name in names]
KEPT: Final = [f"{module}.{name}" for module, names in TABLES["kept"].items() for name in names]
PUBLIC: Final = [*DOCUMENTED, *KEPT]

SPECIAL: Final = {"__call__", "__contains__", "__enter__", "__exit__", "__getitem__", "__iter__", "__len__"}
"""What makes an object work with the syntax of Python."""


def resolve(name: str) -> Any:
    """Return the object with this public name."""
    module, _, member = name.rpartition(".")
    return getattr(import_module(module), member)


def surface(selected: Collection[str]) -> Iterator[str]:
    """Yield the lines for the selected names. A class or function is described under the first of its names."""
    first_names: dict[int, str] = {}
    for name in PUBLIC:
        found = resolve(name)
        is_definition = isinstance(found, type) or inspect.isfunction(found)
        first_name = first_names.setdefault(id(found), name) if is_definition else name
        if name not in selected:
            continue
        if first_name == name:
            yield from told(name, found)
        else:
            yield f"{name} is {first_name}"


def told(name: str, found: Any) -> Iterator[str]:
    """The lines about one thing."""
    yield name + str(signature(found) or "")
    if not isinstance(found, type):
        return
    yield from (f"{name} is a {base}" for base in ancestors(found))
    if positions := [each for each in getattr(found, "__match_args__", ()) if not each.startswith("_")]:
        yield f"case {name}({', '.join(positions)})"
    every = attributes(found)
    if plain := [each for each in every if method(found, each) is None]:
        yield f"{name} has {', '.join(plain)}"
    yield from (f"{name}.{each}{method(found, each)}" for each in every if each not in plain)


def ancestors(found: type) -> list[str]:
    """What its instances are, besides: of the classes that `upheld` exports, and of the exceptions of Python."""
    faces = {id(getattr(upheld, name)): f"upheld.{name}" for name in upheld.__all__}
    return [
        faces.get(id(base), base.__name__)
        for base in found.__mro__[1:]
        if id(base) in faces or (base.__module__ == "builtins" and issubclass(base, Exception))
    ]


def attributes(found: type) -> list[str]:
    """The public attributes that upheld gave to a class."""
    fields = {*getattr(found, "__dataclass_fields__", {}), *getattr(found, "__struct_fields__", ())}
    ours = {name for base in found.__mro__ if base.__module__.startswith("upheld") for name in vars(base)}
    return sorted(name for name in ours | fields if not name.startswith("_") or name in SPECIAL)


def method(found: type, name: str) -> inspect.Signature | None:
    """How a method is called; None for what is no method."""
    defined = inspect.getattr_static(found, name, None)
    if inspect.isfunction(defined):
        return signature(defined, own=1)
    return signature(getattr(found, name)) if isinstance(defined, classmethod | staticmethod) else None


def signature(found: Any, own: int = 0) -> inspect.Signature | None:
    """How something is called, without types, and without the values that are taken by default.

    None for what nobody calls: values, protocols, enumerations, and exceptions that take whatever Python's own take.

    Args:
        found: what is called.
        own: how many of its first parameters Python fills in itself.
    """
    if hasattr(found, "__struct_fields__"):
        return inspect.Signature(list(fields(found)))
    is_abstract = isinstance(found, type) and (getattr(found, "_is_protocol", False) or issubclass(found, Enum))
    if is_abstract or not (isinstance(found, type) or inspect.isroutine(found)):
        return None
    try:
        parameters = list(inspect.signature(found).parameters.values())[own:]
    except ValueError:
        return None
    return inspect.Signature([bare(each.name, each.kind, each.default) for each in parameters if each.name[0] != "_"])


def fields(struct: Any) -> Iterator[inspect.Parameter]:
    """How a struct of msgspec is made; to ask `inspect` takes all types that its annotations name."""
    every, defaults = struct.__struct_fields__, struct.__struct_defaults__
    required = (msgspec.NODEFAULT,) * (len(every) - len(defaults))
    for name, default in zip(every, (*required, *defaults), strict=True):
        kind = inspect.Parameter.POSITIONAL_OR_KEYWORD
        if name not in struct.__match_args__:
            kind = inspect.Parameter.KEYWORD_ONLY
        yield bare(name, kind, inspect.Parameter.empty if default is msgspec.NODEFAULT else default)


class Dots:
    """Stands for any value that is taken by default."""

    def __repr__(self) -> str:
        return "..."


def bare(name: str, kind: Any, default: Any) -> inspect.Parameter:
    """A parameter without its type and its value."""
    empty = inspect.Parameter.empty
    return inspect.Parameter(name, kind, default=empty if default is empty else Dots())


if __name__ == "__main__":
    if unlisted := sorted(set(sys.argv[1:]) - set(PUBLIC)):
        sys.exit(f"not in public.toml: {', '.join(unlisted)}")
    print(*surface(sys.argv[1:] or PUBLIC), sep="\n")  # noqa: T201  # what it is for
