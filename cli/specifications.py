"""Loading of the protocols and trace mappings that are named on the command line."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any
lazy from inspect import getattr_static, isfunction

from ..histories.errors import UpheldError, UsageError
lazy from ..checkers.traces import TraceMapping
lazy from ..checkers.traces.mapping import missing_members
lazy from ..histories.errors import no_such
lazy from ..specs.maps import MAPPING_MODULES
lazy from ..specs.protocols import Specification
lazy from ..specs.protocols.registry import PROTOCOL_MODULES, specification
lazy from ..usercode.blame import locate
lazy from ..usercode.loading import is_module, load_module
lazy from ..usercode.ownership import display_path


def load_specification(name: str) -> Specification:
    """Return the built-in specification `name`, or the `SPEC` of a file or module. Raise `UsageError` if there is none."""
    if name.endswith(".tla"):
        raise UsageError(f"{name}: a TLA+ specification works with `upheld spec explore`, `spec test` and `spec trace`")
    if name in PROTOCOL_MODULES or not is_module(name):
        return specification(name)
    spec = load_export(name, "SPEC")
    if not isinstance(spec, Specification):
        raise UsageError(
            f"{name}: SPEC is a {type(spec).__name__}; it should be an upheld.specs.protocols.Specification"
        )
    return spec


def load_mapping(name: str, *, needs_protocol: bool = True) -> TraceMapping:
    """Return the built-in mapping `name`, or the `MAP` of a file or module. Raise `UsageError` if there is no complete one."""
    if name in MAPPING_MODULES:
        name = MAPPING_MODULES[name]
    elif not ("." in name or Path(name).name != name or is_module(name)):
        raise UsageError(f"{no_such('built-in mapping', name, MAPPING_MODULES)} (for your own, pass --map FILE.py)")
    mapping: TraceMapping = load_export(name, "MAP")
    if isinstance(mapping, type) and isfunction(getattr_static(mapping, "steps", None)):
        raise UsageError(f"{name}: MAP is a class; create an instance, as in MAP = {mapping.__name__}()")
    if missing := [each for each in missing_members(mapping) if needs_protocol or each != "protocol"]:
        other = ", or pass --spec FILE.tla" * (missing[0] == "protocol")
        raise UsageError(f"{name}: MAP has no {missing[0]!r}; see upheld.checkers.traces.TraceMapping{other}")
    return mapping


def load_export(name: str, attribute: str) -> Any:
    """Import a file or module and return its `attribute`. Raise `UsageError` if either step fails."""
    module = load_module(name)
    if not hasattr(module, attribute):
        raise UsageError(f"{name}: exports no {attribute}")
    return getattr(module, attribute)


def parse_bounds(texts: Sequence[str]) -> Mapping[str, int]:
    """Parse bounds such as `managers=7,terms=2`, or raise `UsageError`."""
    bounds = {}
    for each in (part for text in texts for part in text.split(",")):
        name, _, bound = each.partition("=")
        if not bound.strip().isdecimal():
            raise UsageError(f"--bounds: {each!r} is not a bound; use NAME=N, such as managers=7,terms=2")
        bounds[name.strip()] = int(bound)
    return bounds


@contextmanager
def report_user_errors(user_class: type[Any], *, always: bool = False) -> Iterator[None]:
    """Convert an exception in a user's class to a `UsageError` with its location.

    Args:
        user_class: The class of the protocol or mapping.
        always: Convert exceptions in built-in classes too, because the user's input may have caused them.
    """
    try:
        yield
    except UpheldError:
        raise
    except Exception as error:
        if not always and user_class.__module__.startswith(f"{__package__.partition('.')[0]}."):
            raise
        raise UsageError(
            f"{_error_location(user_class, error)}: {type(error).__name__}: {error}{_hint(error)}"
        ) from error


def _error_location(user_class: type[Any], error: Exception) -> str:
    """Return the location of the error in the class's file, or else the name of the class."""
    found = locate(error, user_class.__module__)
    return f"{display_path(found.file)}, line {found.line}, in {found.function}" if found else user_class.__name__


def _hint(error: Exception) -> str:
    return "; build states from tuples and frozensets" if "unhashable" in str(error) else ""
