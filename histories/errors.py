"""The exception hierarchy.

    UpheldError
        UsageError            invalid arguments or options
            NoClaims          a file defines nothing to test
        MalformedHistory      the input is not a valid history
            LimitExceeded     the input is too large
        NondeterministicRun   a simulated system used a real clock or its own randomness
        InternalError         upheld's own code failed on or around a simulated machine

An anomaly is a result, not an error. Any other exception is a bug in upheld.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final
lazy from difflib import get_close_matches

SUGGESTED_MAX: Final = 5
"""The maximum number of similar names suggested in an error."""

SIMILARITY_MIN: Final = 0.7
"""The share of their letters that two names must have in common, in order, for one to be suggested for the other."""

LISTED_MAX: Final = 40
"""The maximum number of names listed in an error; a longer list is abbreviated."""


class UpheldError(Exception):
    """The base class of upheld's errors. The message is written for the user.

    Attributes:
        path: The input that the message names at its start, or None.
    """

    path: str | None = None


class UsageError(UpheldError):
    """An argument or option is invalid. The message says how to fix it."""


class PlanError(UsageError):
    """A mistake in the user's code that ended a run without a verdict.

    Attributes:
        plan: The JSON of the plan that was running, or empty.
    """

    plan = b""


class IncompatibleLibrary(UsageError):
    """The installed release of a library does not work with upheld. The message names one that does."""


class NoClaims(UsageError):
    """A file or module defines no claims. The message suggests a conformance suite."""


def input_error(path: object, problem: str) -> UsageError:
    """Return the error for a problem with an input. The message starts with its path, unless that is None."""
    error = UsageError(f"{path}: {problem}" if path else problem)
    error.path = str(path) if path else None
    return error


def set_occasion(error: BaseException, occasion: str) -> None:
    """Record what the user's code was doing when it raised `error`, as a phrase such as `while handling timer 'x'`."""
    vars(error)["upheld_occasion"] = occasion


def occasion_of(error: BaseException) -> str:
    """Return the phrase that `set_occasion` recorded, or ""."""
    return str(vars(error).get("upheld_occasion", ""))


def no_such(kind: str, name: str, known: Iterable[str], *, of: str = "") -> UsageError:
    """Return the error for an unknown name, with the advice of `advise`.

    Args:
        kind: The kind of thing being named, such as `claim`.
        name: The name that the user gave.
        known: The valid names.
        of: The owner of the names, such as the system that a mutant belongs to.
    """
    if of:
        return UsageError(f"{of} has no {kind} {name!r}; {advise(name, known, prefix='it has')}")
    return UsageError(f"there is no {kind} {name!r}; {advise(name, known)}")


def advise(name: str, known: Iterable[str], *, prefix: str = "there are") -> str:
    """Return the advice for an unknown or missing name: those that are close to it, if any, and then the choices.

    Choices that are too many to list are left out after a suggestion, and are otherwise abbreviated.
    """
    names = list(known)
    similar = similar_names(name, names)
    is_long = len(names) > LISTED_MAX
    listed = [*names[:SUGGESTED_MAX], f"and {len(names) - SUGGESTED_MAX} more"] if is_long else names
    choices = ", ".join(listed) or "none"
    if not similar:
        return f"{prefix} {choices}"
    suggestion = f"did you mean {', '.join(similar)}?"
    if is_long or len(similar) == len(names):
        return suggestion
    return f"{suggestion} {prefix.capitalize()} {choices}"


def similar_names(name: str, known: Iterable[str]) -> list[str]:
    """Return the names of which `name` is a part between dots, or else the one that it probably misspells."""
    # The dashes that all options share would make any two of them look alike.
    by_word = {each.lstrip("-"): each for each in known}
    word = name.lstrip("-")
    similar = [each for each in by_word if word in each.split(".")]
    similar = similar or get_close_matches(word, by_word, n=1, cutoff=SIMILARITY_MIN)
    return [by_word[each] for each in similar[:SUGGESTED_MAX]]


class MalformedHistory(UpheldError):
    """The input is not a valid history.

    Attributes:
        path: The file, or None if the history did not come from a file.
        line: The 1-based line number, or None.
        event: The 1-based event number if a line may hold several events, or None.
        field: The invalid field, or None.
        code: A label by which other code recognizes the problem, or "".
    """

    def __init__(
        self,
        problem: str,
        *,
        path: str | None = None,
        line: int | None = None,
        event: int | None = None,
        field: str | None = None,
        hint: str = "",
        code: str = "",
    ) -> None:
        self.problem, self.path, self.line, self.event = problem, path, line, event
        self.field, self.hint, self.code = field, hint, code
        where = [path] if path else []
        where += [f"line {line}"] if line is not None else []
        where += [f"event {event}"] if event is not None else []
        where += [f"field '{field}'"] if field else []
        super().__init__(": ".join([*([", ".join(where)] if where else []), problem]) + (f". {hint}" if hint else ""))

    def located(
        self, *, path: str | None = None, line: int | None = None, event: int | None = None
    ) -> MalformedHistory:
        """Return a copy of this error with the missing parts of its location filled in."""
        return type(self)(
            self.problem,
            path=self.path or path,
            line=self.line if self.line is not None else line,
            event=self.event if self.event is not None else event,
            field=self.field,
            hint=self.hint,
            code=self.code,
        )


class LimitExceeded(MalformedHistory):
    """The input exceeds a size limit. Lenient reading does not skip it, because that would truncate the history."""


class InternalError(UpheldError):
    """An exception in upheld's own code that must not pass for one of a node or client."""

    @classmethod
    def on_machine(cls, machine: str, traceback: str) -> InternalError:
        """Return the error for an exception with this formatted traceback."""
        problem = f"internal error while simulating {machine}: this is a bug in upheld, and there is no verdict"
        return cls(f"{problem}\n{traceback.rstrip()}")


class NondeterministicRun(UpheldError):
    """The same plan produced two different runs.

    Attributes:
        difference: The first difference, or the call site caught by a determinism guard.
        can_simulate: Whether the virtual mode of the guards would simulate that call.
    """

    def __init__(self, subject: str, difference: str, *, can_simulate: bool = False) -> None:
        self.subject, self.difference, self.can_simulate = subject, difference, can_simulate
        super().__init__(f"{subject} is not deterministic: {difference}")
