"""Finds results of the user's predicates that are true by mistake, such as a generator that was not passed to `all`."""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Iterator, Mapping

from ..histories.truth import RefutedError, UndecidedError


def why_no_truth_value(result: object) -> str:
    """Return why a result cannot stand for true or false, as a phrase that follows the function's name, or "".

    Numbers and collections are truth values, because `a and b` returns them.
    """
    if result is None or isinstance(result, bool):
        return ""
    if isinstance(result, Iterator):
        return f"returned {describe_type(result)}, which is always true; wrap it in all(...) or any(...)"
    if isinstance(result, Awaitable) or inspect.isasyncgen(result):
        return f"returned {describe_type(result)}, which is always true; it cannot be async"
    if inspect.isroutine(result):
        return f"returned the function {result.__name__}, which is always true; call it"
    if problem := _collection_problem(result):
        return problem
    try:
        bool(result)
    except (RefutedError, UndecidedError) as error:
        return f"returned a result that is not upheld; return True or False instead: {error}"
    except Exception:  # noqa: BLE001  # `__bool__` may raise anything
        return f"returned {describe_type(result)}, which is neither true nor false; use all(...) or any(...)"
    return ""


def is_boolean(value: object) -> bool:
    return type(value).__name__ in {"bool", "bool_"}  # also NumPy's


def describe_type(value: object) -> str:
    """Return the name of the value's type with an article, such as "a list"."""
    name = type(value).__name__
    return f"{'an' if name[0] in 'aeiouAEIOU' else 'a'} {name}"


def _collection_problem(result: object) -> str:
    is_named_tuple = isinstance(result, tuple) and hasattr(result, "_fields")
    if not isinstance(result, list | tuple | set | frozenset | Mapping) or not result or is_named_tuple:
        return ""
    items = list(result.values() if isinstance(result, Mapping) else result)
    if all(map(is_boolean, items)):
        advice = "use all(...) or any(...)"
        return f"returned {describe_type(result)} of booleans, which is true whatever they are; {advice}"
    if isinstance(result, tuple) and is_boolean(items[0]) and isinstance(items[-1], str):
        return "returned a tuple of a boolean and a message, which is always true; return only the boolean"
    return ""
