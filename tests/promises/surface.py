"""What a program can use of upheld, a line for each thing; `python tests/promises/surface.py` prints that of today.

upheld.parse(text, *, header=...)                can be called so; what has dots may be left out
upheld.Run has digest, evidence, plan            has these attributes
upheld.UsageError is a upheld.UpheldError        is caught, or recognised, as that
upheld.impl.node.Error is upheld.Error           is the same thing
case upheld.Refuted(anomaly)                     matches so, without the names of its attributes
"""

from __future__ import annotations

import ast
import inspect
import pkgutil
from collections.abc import Iterator
from enum import Enum
from importlib import import_module
from types import ModuleType
from typing import Any, Final, TypeVar

import msgspec

import upheld
from upheld import testing

DOCUMENTED: Final = (
    "upheld.checkers.consistency",
    "upheld.checkers.exploration",
    "upheld.checkers.frontier",
    "upheld.checkers.invariants",
    "upheld.conformance",
    "upheld.harness.plan",
    "upheld.harness.system",
    "upheld.harness.workloads",
    "upheld.harness.world",
    "upheld.histories.recorder",
    "upheld.impl.node",
    "upheld.model_based",
    "upheld.services",
    "upheld.sql",
    "upheld.specs.model",
    "upheld.specs.protocols",
)
"""The deeper modules that the documents and the examples import from."""

SINGLE_NAMES: Final = {
    "upheld.checkers.assess": ("assess",),
    "upheld.checkers.limits": ("search_limits",),
    "upheld.checkers.step_limits": ("scaled_limit",),
    "upheld.cli": ("main",),
    "upheld.harness.campaigns.store": ("Store",),
    "upheld.histories.io.limits": ("Limits",),
    "upheld.histories.trace": ("FACTS",),
    "upheld.impl.sequential": ("SequentialNode",),
    "upheld.specs.generation": ("GenerationOptions", "generate"),
    "upheld.specs.protocols.raft_election": ("Election", "RequestVote"),
    "upheld.specs.workloads": ("Workload",),
    "upheld.testing": ("concurrent_test_case",),
}
"""The documented names of modules whose other names are internal."""

SPECIAL: Final = {"__call__", "__contains__", "__enter__", "__exit__", "__getitem__", "__iter__", "__len__"}
"""What makes an object work with the syntax of Python."""


PLUGIN: Final = "upheld.testing.pytest_plugin"
"""What pytest imports by itself."""


def modules() -> list[str]:
    """Every module that a program may import from."""
    for_tests = [module.name for module in pkgutil.walk_packages(testing.__path__, f"{testing.__name__}.")]
    return [upheld.__name__, *DOCUMENTED, *(name for name in for_tests if name != PLUGIN), *SINGLE_NAMES]


def surface() -> Iterator[str]:
    """All lines, and between the modules an empty one."""
    known: dict[int, str] = {}
    for place, name in enumerate(modules()):
        yield from [""] if place else []
        module = import_module(name)
        for member in SINGLE_NAMES.get(name) or exported(module):
            found, called = getattr(module, member), f"{name}.{member}"
            is_definition = isinstance(found, type) or inspect.isfunction(found)
            if is_definition and id(found) in known:
                yield f"{called} is {known[id(found)]}"
            else:
                known[id(found)] = called
                yield from told(called, found)


def exported(module: ModuleType) -> list[str]:
    """What a module says that it exports; where it says nothing, what it defines."""
    if hasattr(module, "__all__"):
        return sorted(module.__all__)
    defined = {name for statement in ast.parse(inspect.getsource(module)).body for name in named(statement)}
    return sorted(
        name for name in defined if not name.startswith("_") and not isinstance(getattr(module, name), TypeVar)
    )


def named(statement: ast.stmt) -> list[str]:
    """The names that a statement gives to something."""
    match statement:
        case ast.FunctionDef(name=name) | ast.ClassDef(name=name) | ast.AnnAssign(target=ast.Name(id=name)):
            return [name]
        case ast.Assign(targets=targets):
            return [target.id for target in targets if isinstance(target, ast.Name)]
    return []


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
    print(*surface(), sep="\n")  # noqa: T201  # what it is for
