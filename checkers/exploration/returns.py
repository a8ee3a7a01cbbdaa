"""Checks of what a rule returns. Each gives the problem as a phrase that follows the rule's name, or "" if there is none."""

from __future__ import annotations

import dis
import inspect
from collections.abc import Awaitable, Callable, Iterator
from enum import Enum, Flag
from functools import lru_cache
from itertools import pairwise
from types import CodeType, FunctionType
from typing import Any, Final

from ...specs.protocols.values import fields_of, format_value
from ...usercode.local_functions import CONSTANT_LOADS
from ...usercode.predicates import describe_type, is_boolean, why_no_truth_value
from .snapshots import parts_reader

__all__ = ["code_of", "describe_result", "hash_problem", "state_problem", "truth_problem"]

_COMPUTED: Final = "computed"
"""Stands for a returned value that is not a constant."""

_INVERTS: Final = "UNARY_INVERT"
"""The instruction for `~`."""


def truth_problem(result: Any, state: Any, rule: Callable[..., Any], *, is_invariant: bool) -> str:
    """Return why the result of a predicate is no truth value."""
    if isinstance(result, int | str | Enum) and (problem := _constant_problem(result, state, rule)):
        return problem
    if result is None:
        is_meant = _is_none_false(code_of(rule), is_invariant=is_invariant)
        return "" if is_meant else "returned None; return True or False on every path"
    if type(result) is type(state) and fields_of(result) is not None:
        return "returned a state, which is always true; return True or False"
    return why_no_truth_value(result)


def state_problem(result: Any, state: Any) -> str:
    """Return why the result of an action in `state` is evidently not the next state."""
    if result is None or type(result) is type(state):
        return hash_problem(result)
    is_record = fields_of(state) is not None
    if isinstance(result, Iterator | Awaitable) or inspect.isroutine(result) or result is type(state):
        kind = f"the class {result.__name__}" if isinstance(result, type) else describe_type(result)
        return f"returned {kind} instead of a state; return one next state, and make each choice a parameter"
    is_bit = isinstance(state, int) and state in {0, 1}
    is_empty = isinstance(result, int | tuple | frozenset | str) and not result and fields_of(result) is None
    if (is_boolean(result) and not is_bit) or (is_record and is_empty):
        return f"returned {result!r} instead of a state; return the next state, or None if the action is not enabled"
    is_collection = isinstance(result, list | tuple | set | frozenset) and fields_of(result) is None
    if is_record and is_collection and any(type(each) is type(state) for each in result):
        return f"returned {describe_type(result)} of states; return one next state, and make each choice a parameter"
    return hash_problem(result)


def hash_problem(value: Any, what: str = "a state") -> str:
    """Return which part of a returned value cannot be hashed."""
    if _is_hashable(value):
        return ""
    path = ""
    while parts_reader(type(value)) is not None:
        record = fields_of(value)
        parts = {f".{name}": each for name, each in (record or {}).items()}
        if record is None and isinstance(value, tuple):
            parts = {f"[{index}]": each for index, each in enumerate(value)}
        name = next((name for name, each in parts.items() if not _is_hashable(each)), None)
        if name is None:
            break
        path, value = path + name, parts[name]
    culprit = f"{path.removeprefix('.') or 'it'} is {describe_type(value)}"
    advice = "build states from tuples, frozensets and Immutable classes"
    return f"returned {what} that cannot be hashed, because {culprit}; {advice}"


def describe_result(result: Any) -> str:
    """Format the result of a rule, which need not be hashable."""
    return format_value(result) if _is_hashable(result) else repr(result)


def code_of(rule: Any) -> CodeType | None:
    """Return the code of a function or method, looking through decorators and `partial`."""
    rule = inspect.unwrap(rule)
    return code_of(rule.func) if hasattr(rule, "func") else getattr(rule, "__code__", None)


def _constant_problem(result: int | str | Enum, state: Any, rule: Callable[..., Any]) -> str:
    """Return the problem of a result that is true although it may stand for a failure.

    A string or enum member that the rule takes from the state or from a table is a truth value, as in `state.leader`.
    """
    if isinstance(result, Enum):
        is_label = not isinstance(result, Flag) and all(type(result)) and result.name in _words_of(rule)
    elif isinstance(result, str):
        is_label = bool(result) and (" " in result or result in _words_of(rule))
    elif result in {-1, -2} and _INVERTS in _words_of(rule):
        return f"returned {result}, because ~ of a boolean is a number that is always true; write 'not' instead"
    else:
        return ""
    if not is_label or _has_false_result(code_of(rule)) or repr(result) in repr(state):
        return ""
    label = (
        f"the string {result!r}" if type(result) is str else f"{type(result).__name__}.{getattr(result, 'name', '')}"
    )
    return f"returned {label}, which is always true; return True or False"


@lru_cache(maxsize=1 << 8)
def _has_false_result(code: CodeType | None) -> bool:
    """Return whether a label takes the place of True, as in `ok and "yes"` or `"yes" if ok else ""`."""
    instructions = list(dis.get_instructions(code)) if code else []
    returns = {each.offset for each in instructions if each.opname == "RETURN_VALUE"}
    if any("IF_FALSE" in each.opname and each.argval in returns for each in instructions):
        return True
    returned = _returned_constants(code)
    return "True" not in returned and not returned.isdisjoint({"False", "''"})


def _words_of(rule: Any) -> frozenset[str]:
    """Return the names and string literals in a rule and the helpers that it calls, and `_INVERTS` if they use `~`."""
    rule = inspect.unwrap(rule)
    function = getattr(rule, "__func__", rule)
    owner: type = type(getattr(rule, "__self__", None))
    return _words(function, owner) if type(function) is FunctionType else frozenset()


@lru_cache(maxsize=1 << 8)
def _words(function: FunctionType, owner: type) -> frozenset[str]:
    words, codes = set[str](), [function.__code__]
    for code in codes:  # the list grows during iteration
        words.update(code.co_names, (each for each in code.co_consts if type(each) is str))
        words.update(each.opname for each in dis.get_instructions(code) if each.opname == _INVERTS)
        helpers = (getattr(owner, name, None) or function.__globals__.get(name) for name in code.co_names)
        called = (*code.co_consts, *(each.__code__ for each in helpers if type(each) is FunctionType))
        codes += [each for each in called if type(each) is CodeType and each not in codes]
    return frozenset(words)


def _is_none_false(code: CodeType | None, *, is_invariant: bool) -> bool:
    """Return whether None from this function means false, and is not a forgotten `return`.

    It does if the only other result is the constant True. Except in an invariant, where a wrong guess would refute, it
    also does if the None comes from an expression such as `state.request and ...`.
    """
    results = _returned_constants(code)
    return code is not None and (results == {"True", "None"} or not (is_invariant or "None" in results))


@lru_cache(maxsize=1 << 8)
def _returned_constants(code: CodeType | None) -> frozenset[str]:
    """Return the `repr` of each constant that the function returns, and `_COMPUTED` if it returns anything else."""
    results = set()
    for before, instruction in pairwise(dis.get_instructions(code) if code else ()):
        if instruction.opname == "RETURN_VALUE":
            results.add(repr(before.argval) if before.opname in CONSTANT_LOADS else _COMPUTED)
    return frozenset(results)


def _is_hashable(value: Any) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True
