"""Exceptions from the user's code: which ones belong to it, where they were raised, and how to report them.

The user's code may raise any `BaseException`: a panic in a Rust extension, `SystemExit` and `asyncio.CancelledError` are
not instances of `Exception`. All are handled alike, except those for which `is_stop` is true.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from traceback import walk_tb
from types import FrameType
from typing import Final, NamedTuple

from ..histories.errors import NondeterministicRun, UpheldError, UsageError, occasion_of
from ..histories.truth import UndecidedError
from .ownership import PACKAGE, display_path, library_name, owner
from .time_limits import Stop

OWN_PACKAGES: Final = frozenset(
    {PACKAGE, "click", "dask", "distributed", "jinja2", "msgspec", "networkx", "numpy", "pandas"}
    | {"hypothesis", "psutil", "pyarrow", "rich", "tornado"}
)
"""upheld and the packages that it calls."""


class RunKilled(Stop):
    """Raised inside a run to end it, where its process cannot be killed. The argument is the reason."""


def is_stop(error: BaseException) -> bool:
    """Return whether `error` must end the run wherever it is raised.

    These are an interrupt, a lack of memory, a `Stop`, and the outcome of a pytest test, such as its timeout.
    """
    return isinstance(error, KeyboardInterrupt | MemoryError | Stop) or any(
        base.__module__ == "_pytest.outcomes" for base in type(error).__mro__
    )


def is_pytest_failure(error: BaseException) -> bool:
    """Return whether `error` comes from `pytest.fail` or `pytest.raises`, and not from the timeout of a test."""
    return type(error) is getattr(sys.modules.get("_pytest.outcomes"), "Failed", None) and not any(
        frame.f_globals.get("__name__") == "pytest_timeout" for frame, _ in walk_tb(error.__traceback__)
    )


def is_allocation_failure(error: BaseException | None) -> bool:
    """Return whether memory ran out. Code that raises `MemoryError` for its own limits gives it a message or a subclass."""
    return isinstance(error, MemoryError) and (
        (type(error) is MemoryError and not error.args) or _package_of(type(error)) == "numpy"
    )


def is_programming_error(error: BaseException, factory: object) -> bool:
    """Return whether an exception in the node or client that `factory` created is a mistake in the user's code.

    That is true of Python's own exceptions, such as `TypeError`, of `UndecidedError`, and of a subclass of `AssertionError`.
    Another exception class of the user's, `SystemExit` and a panic are ways to crash on purpose.
    """
    package = _package_of(type(error))
    is_pythons = isinstance(error, Exception) and (package in sys.stdlib_module_names or package == "msgspec")
    is_users = locate(error) is not None or _package_of(factory) not in OWN_PACKAGES
    return is_users and (is_pythons or isinstance(error, AssertionError | UndecidedError))


def _package_of(definition: object) -> str:
    while isinstance(definition, partial):
        definition = definition.func
    return str(getattr(definition, "__module__", "")).partition(".")[0]


def format_exception(error: BaseException) -> str:
    """Format an exception as in `KeyError: 'x'`."""
    return f"{type(error).__name__}: {message_of(error)}".removesuffix(": ")


def message_of(error: BaseException) -> str:
    """Return the message of an exception, even if its `__str__` fails."""
    try:
        return str(error)
    except Exception:  # noqa: BLE001  # it is the user's class
        return "(its message cannot be printed)"


class Location(NamedTuple):
    """A line of code, and the function that contains it."""

    file: str
    line: int
    function: str


def locate(error: BaseException, fallback: str = "") -> Location | None:
    """Return the innermost call in the user's code through which `error` passed, or None if there is none.

    The user's own files take precedence over the libraries that they call, and those over the modules whose names start
    with `fallback`, such as a built-in specification.
    """
    found, best_rank = None, 1
    for frame, line in walk_tb(error.__traceback__):
        if (rank := _rank(frame, fallback)) >= best_rank:
            found, best_rank = Location(frame.f_code.co_filename, line, frame.f_code.co_name), rank
    return found


def _rank(frame: FrameType, fallback: str) -> int:
    file, module = frame.f_code.co_filename, str(frame.f_globals.get("__name__", ""))
    if file.startswith("<"):
        return 0
    if (package := module.partition(".")[0]) != PACKAGE and owner(file) == "user":
        return 3
    if package not in OWN_PACKAGES and owner(file) == "library":
        return 2
    return int(bool(fallback) and module.startswith(fallback))


def user_location(error: BaseException) -> str:
    """Return the result of `locate` as `path:line`, or "" if there is none."""
    found = locate(error)
    return "" if found is None else f"{display_path(found.file)}:{found.line}"


def list_lines(error: BaseException | None) -> Iterator[tuple[str, int]]:
    """Yield the file and line of each call through which an error and its context passed, innermost first.

    The context comes first, because the cleanup after a `MemoryError` often raises another one.
    """
    if error is not None:
        yield from list_lines(error.__context__ if isinstance(error.__context__, MemoryError) else None)
        yield from reversed([(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__)])


def choose_line(lines: Iterable[tuple[str, int]]) -> str:
    """Return the first line of the user's own files, or else of a library, as `path:line`. Return "" if there is none.

    The loop that does not end may be in a caller. If the outermost call is in another of the user's files, the first
    line of that file is therefore named too.
    """
    own: dict[str, str] = {}  # the first line of each file
    outermost = ""
    in_library = ""
    for file, line in lines:
        if file.startswith("<"):
            continue
        place = f"{display_path(file)}:{line}"
        if owner(file) == "user":
            outermost = own.setdefault(file, place)
        elif not in_library and owner(file) == "library" and library_name(file) not in OWN_PACKAGES:
            in_library = place
    if not own:
        return in_library
    innermost = next(iter(own.values()))
    return innermost if innermost == outermost else f"{innermost}, called from {outermost}"


def add_context(error: UpheldError, subject: str) -> None:
    """Start the message of `error` with the user's line, if any, and `subject`, unless it is already located."""
    if not isinstance(error, NondeterministicRun) and not vars(error).get("is_located"):
        error.args = (": ".join(filter(None, (user_location(error), subject, str(error)))),)
        vars(error)["is_located"] = True


def as_usage_error(error: BaseException, subject: str = "your code", advice: str = "") -> UsageError:
    """Return the error to report because `subject` raised `error`. `advice` is added if no line of the user's did."""
    location = user_location(error)
    text = ", ".join(filter(None, (f"{subject} raised {format_exception(error)}", occasion_of(error))))
    usage_error = UsageError(f"{location}: {text}" if location else "; ".join(filter(None, (text, advice))))
    vars(usage_error)["is_located"] = True
    return usage_error


@contextmanager
def blaming(subject: str, advice: str = "") -> Iterator[None]:
    """Report an exception in the block as an error of `subject`, such as `the workload`. See `as_usage_error`."""
    try:
        yield
    except UpheldError as error:
        if locate(error):
            add_context(error, subject)
        raise
    except BaseException as error:
        if is_stop(error):
            raise
        raise as_usage_error(error, subject, advice) from error
