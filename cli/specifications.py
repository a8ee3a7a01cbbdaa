"""What a command means by the name of a specification or a map: one of ours, or what a module of the user's exports."""

from __future__ import annotations

import inspect
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from traceback import extract_tb
from typing import TYPE_CHECKING, Any

from ..histories.errors import UpheldError, UsageError

if TYPE_CHECKING:
    from ..checkers.traces import LogMap
    from ..specs.protocols import Specification


def specification_of(name: str) -> Specification:
    """The one of that name, or what a file or a module exports as `SPEC`.

    Raises:
        UsageError: there is none.
    """
    from ..harness.modules import is_module, origin_of_file
    from ..specs.protocols import Specification
    from ..specs.protocols.registry import HOMES, specification

    if name in HOMES or not is_module(origin_of_file(name) or name):
        return specification(name)
    found = exported(name, "SPEC")
    if not isinstance(found, Specification):
        raise UsageError(
            f"{name}: SPEC is a {type(found).__name__}; it should be an upheld.specs.protocols.Specification"
        )
    return found


def map_of(name: str) -> LogMap:
    """What a file or a module exports as `MAP`.

    Raises:
        UsageError: there is no such file, or it has none.
    """
    found: LogMap = exported(name, "MAP")
    missing = [each for each in ("protocol", "steps", "shown") if not hasattr(found, each)]
    if missing:
        raise UsageError(f"{name}: MAP has no {missing[0]!r}; it should be as upheld.checkers.traces.Map says")
    return found


def exported(name: str, what: str) -> Any:
    """What a file or a module exports under that name.

    Raises:
        UsageError: it cannot be imported, or exports nothing of that name.
    """
    from ..harness.modules import import_origin, origin_of_file

    try:
        module = import_origin(origin_of_file(name) or name)
    except UpheldError as error:
        raise UsageError(f"{name}: {error}") from error
    except Exception as error:  # whatever a module of somebody else raises
        raise UsageError(f"{name}: cannot be imported: {type(error).__name__}: {error}") from error
    if not hasattr(module, what):
        raise UsageError(f"{name}: exports no {what}")
    return getattr(module, what)


def bounds_of(told: Sequence[str]) -> Mapping[str, int]:
    """Bounds such as `managers=7,terms=2`.

    Raises:
        UsageError: they are none.
    """
    found = {}
    for each in (part for text in told for part in text.split(",")):
        name, _, bound = each.partition("=")
        if not bound.strip().isdecimal():
            raise UsageError(f"--bounds: {each!r} is no bound; say managers=7, and join several by commas")
        found[name.strip()] = int(bound)
    return found


@contextmanager
def blamed(code: type[Any], *, always: bool = False) -> Iterator[None]:
    """Says in a sentence where a class of the user's fails, and lets one of ours fail as it does.

    Args:
        code: the class.
        always: whether one of ours is told so, too, since it reads what the user has.

    Raises:
        UsageError: it does.
    """
    try:
        yield
    except UpheldError:
        raise
    except Exception as error:
        if not always and code.__module__.startswith(f"{__package__.partition('.')[0]}."):
            raise
        raise UsageError(f"{_place(code, error)}: {type(error).__name__}: {error}{_hint(error)}") from error


def _place(code: type[Any], error: Exception) -> str:
    """The line of the user's that raised it, or else the name of the class."""
    home = inspect.getsourcefile(code)
    frames = [frame for frame in extract_tb(error.__traceback__) if frame.filename == home]
    return f"{home}, line {frames[-1].lineno}, in {frames[-1].name}" if frames else code.__name__


def _hint(error: Exception) -> str:
    return "; states are made of tuples and frozen sets" if "unhashable" in str(error) else ""
