"""Errors in a trace mapping or its protocol, reported with the line of the log and the line of the user's code."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from ...histories.errors import MalformedHistory, NondeterministicRun, UpheldError, UsageError
from ...usercode.blame import locate
from ...usercode.ownership import PACKAGE, display_path
from .lines import Event, Place, format_event

PASSED_ON: Final = (MemoryError, NondeterministicRun)
"""The exceptions that are not the mapping's fault, wherever they are raised."""

FAILED_STEP: Final = "upheld_step"
"""The attribute of an exception that holds the step whose action raised it, as text."""


class MappingError(UsageError):
    """A trace mapping or its protocol failed. The message includes the place in the user's code."""

    def at(self, place: Place | str | None) -> MappingError:
        """Start the message with a place in the log, if there is one, and return this error."""
        if place:
            self.args = (f"{place}: {self}",)
        return self


def mapping_error(error: Exception, event: Event | None = None, function: object = None) -> Exception:
    """Return the error to raise because the user's code raised `error`, possibly while it handled `event`.

    The definition of `function` is named if the error passed through no line of the user's.
    """
    if isinstance(error, (*PASSED_ON, MappingError)) or (isinstance(error, MalformedHistory) and error.path):
        return error
    problem = str(error) if isinstance(error, UpheldError) else f"{type(error).__name__}: {error}"
    hint = "; build states from tuples and frozensets" if "unhashable" in problem else ""
    fallback = "" if isinstance(error, UpheldError) else definition_of(function)
    during = f", in the step {vars(error)[FAILED_STEP]}" if FAILED_STEP in vars(error) else ""
    quoted = "" if event is None else f"; the event is {format_event(event)}"
    converted = MappingError(f"{_code_location(error) or fallback}{problem}{during}{hint}{quoted}")
    converted.__cause__ = error
    return converted


def located_error(error: Exception, place: Place | str | None, event: Event | None = None) -> Exception:
    """Return `mapping_error(error, event)` with the place in the log."""
    converted = mapping_error(error, event)
    return converted.at(place) if isinstance(converted, MappingError) else converted


@contextmanager
def blaming_mapping(place: Place | None = None, event: Event | None = None) -> Iterator[None]:
    """Report an exception in the block as an error of the mapping or the protocol."""
    try:
        yield
    except Exception as error:  # noqa: BLE001  # the user's code may raise anything
        raise located_error(error, place, event)  # noqa: B904  # the cause is set


def definition_of(function: object) -> str:
    """Return the start of a message about what a user's function returned, such as `map.py, line 9: `."""
    code = getattr(function, "__code__", None)
    return "" if code is None else f"{display_path(code.co_filename)}, line {code.co_firstlineno}: "


def _code_location(error: Exception) -> str:
    """Return the innermost call in the user's files, or else in a library or built-in mapping, as `FILE, line N, in F: `."""
    found = locate(error, "" if isinstance(error, UpheldError) else f"{PACKAGE}.specs.maps.")
    return "" if found is None else f"{display_path(found.file)}, line {found.line}, in {found.function}: "
