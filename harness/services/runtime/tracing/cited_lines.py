"""Finds the printed lines that a failed function of `always` or `eventually` is about.

A value stands for a line if it is that line, or the very object that is its `time` or its `text`. A failed assertion cites

- the single lines that it or a loop around it names, as `later` and `lines[i + 1]` do;
- the item that decided an `all` or `any` in it;
- the collections of lines that it names or searches for. A large one counts only if nothing else is cited, since the
  offending lines were usually drawn from it.

Any other failure cites what the last search found, or the item that decided the last `all` or `any`.

This happens only in a run with a full trace, which must be the same as any other. So none of the user's code is called,
and none of their objects is hashed.
"""

from __future__ import annotations

import ast
import sys
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from traceback import walk_stack, walk_tb
from types import FrameType
from typing import Any, Final, TypeAlias

from ...observed import OutputSearch, PrintedLine
from ..core.link import LINK
from .checks import is_user_source, list_enclosing

SMALL_MAX: Final = 5
"""A collection with more lines than this is large."""

CITED_MAX: Final = 1_000
DEPTH_MAX: Final = 3

Stack: TypeAlias = tuple[tuple[int, int, int], ...]
"""For each frame, the identity of its code, its line and its instruction."""


class CitingSearch(OutputSearch):
    """A search of the output that remembers which lines each place in the user's code got last."""

    def __init__(self) -> None:
        super().__init__()
        self._by_identity: dict[int, PrintedLine] = {}
        self._uses: dict[Stack, list[PrintedLine]] = {}

    def add(self, lines: Iterable[PrintedLine]) -> None:
        for line in lines if LINK.is_traced else ():
            self._by_identity[id(line)] = self._by_identity[id(line.time)] = line
            if len(line.text) > 1:  # Python shares shorter strings
                self._by_identity[id(line.text)] = line

    def forget_uses(self) -> None:
        self._uses.clear()

    def find(self, pattern: str, output: Sequence[PrintedLine]) -> list[PrintedLine]:
        lines = super().find(pattern, output)
        if LINK.is_traced:
            self._uses[self._forget_current_use()] = lines.copy()
        return lines

    def on_decided(self, variables: Iterable[object]) -> None:
        """Remember the lines in the item that has decided `all` or `any`."""
        if LINK.is_traced:
            stack = self._forget_current_use()
            groups = (self._list_lines(each) for each in variables)
            if lines := [line for group in groups if len(group) <= SMALL_MAX for line in group]:
                self._uses[stack] = lines

    def _forget_current_use(self) -> Stack:
        """Return the current stack without its earlier use, so that a new use becomes the last one."""
        stack = tuple((id(frame.f_code), line, frame.f_lasti) for frame, line in walk_stack(sys._getframe()))
        self._uses.pop(stack, None)
        return stack

    def cite(self, error: BaseException | None) -> None:
        """Report the lines that a failure is about. `error` is the failed assertion, or None for a false result."""
        if not LINK.is_traced:
            return
        frames = walk_tb(error.__traceback__) if error else ()
        own = [(frame, line) for frame, line in frames if is_user_source(frame.f_code.co_filename)]
        lines = [each for frame, line in own for each in self._list_single_lines(frame, line)]
        for group in sorted(self._list_groups(*own[-1]), key=len) if own else ():
            if not lines or len(group) <= SMALL_MAX:
                lines += group
        lines = lines or next(reversed(self._uses.values()), [])
        distinct = sorted({id(each): tuple(each) for each in lines}.values())
        LINK.emit("cited_lines", distinct[-CITED_MAX:])

    def _list_single_lines(self, frame: FrameType, line: int) -> Iterator[PrintedLine]:
        """Yield the lines that are named up to a statement, from the start of the outermost loop or condition around it."""
        if enclosing := list_enclosing(frame, line):
            end = enclosing[0].end_lineno if isinstance(enclosing[0], ast.Assert) else line
            for node, value in _list_values(enclosing[-1], frame.f_locals):
                if node.lineno <= (end or line) and id(value) in self._by_identity:
                    yield self._by_identity[id(value)]

    def _list_groups(self, frame: FrameType, line: int) -> Iterator[list[PrintedLine]]:
        """Yield the lines of each value and each search in the condition that has failed."""
        statement = next(iter(list_enclosing(frame, line)), None)
        if not isinstance(statement, ast.Assert | ast.If):
            return
        test = statement.test
        yield from (self._list_lines(value) for _, value in _list_values(test, frame.f_locals))
        numbers = range(test.lineno, (test.end_lineno or test.lineno) + 1)
        for stack, lines in self._uses.items():
            if any(code == id(frame.f_code) and number in numbers for code, number, _ in stack):
                yield lines

    def _list_lines(self, value: object, depth: int = DEPTH_MAX) -> list[PrintedLine]:
        """Return the lines for which a value or its items stand."""
        if id(value) in self._by_identity:
            return [self._by_identity[id(value)]]
        return [line for item in (_list_items(value) if depth else ()) for line in self._list_lines(item, depth - 1)]


def _list_items(value: Any) -> list[object]:
    """Return the items of a built-in collection. Those of a dictionary are the pairs of a key and a value."""
    if issubclass(type(value), dict):
        return list(dict.items(value))
    base: Any = next((each for each in (list, tuple, set, frozenset, deque) if issubclass(type(value), each)), None)
    return list(base.__iter__(value)) if base else []


def _list_values(node: ast.AST, variables: Mapping[str, object]) -> Iterator[tuple[ast.expr, object]]:
    """Yield the largest expressions in a node whose values are known, with those values.

    For `x in seen`, these are `x` and the entry of `seen` that equals it, if there is one.
    """
    match node:
        case ast.expr() if (value := _evaluate(node, variables)) is not None:
            yield node, value
        case ast.Compare(left=left, ops=[ast.In() | ast.NotIn()], comparators=[right]) if entry := _find_entry(
            _evaluate(right, variables), _evaluate(left, variables)
        ):
            yield from _list_values(left, variables)
            yield from ((node, each) for each in entry)
        case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
            # Its own variables have gone, and a variable of the function with the same name is unrelated.
            yield from _list_values(node.generators[0].iter, variables)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from _list_values(child, variables)


def _evaluate(node: ast.expr, variables: Mapping[str, object]) -> object:
    """Return the value of a variable, a field of a line, or an item with a simple index. Return None for any other."""
    match node:
        case ast.Name(id=name):
            return variables.get(name)
        case ast.Constant(value=constant):
            return constant
        case ast.Attribute(value=owner, attr="text" | "time" as field):
            line = _evaluate(owner, variables)
            return getattr(line, field) if type(line) is PrintedLine else None
        case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int(number))):
            return -number
        case ast.BinOp(left=left, op=ast.Add() | ast.Sub() as operator, right=ast.Constant(value=int(number))):
            if type(index := _evaluate(left, variables)) is int:
                return index + number if isinstance(operator, ast.Add) else index - number
        case ast.Subscript(value=owner, slice=index_node):
            collection = _evaluate(owner, variables)
            key = _evaluate(index_node, variables)
            if issubclass(type(collection), dict):
                return next(reversed(_find_entry(collection, key)), None)
            items = _list_items(collection)
            if type(key) is int and -len(items) <= key < len(items):
                return items[key]
    return None


def _find_entry(collection: object, key: object) -> Sequence[object]:
    """Return the item of a collection that equals a string or number, or in a dictionary that key and its value."""
    is_dict = issubclass(type(collection), dict)
    for item in _list_items(collection) if type(key) in (str, int, float) else ():
        entry: Any = item if is_dict else (item,)
        if type(entry[0]) is type(key) and entry[0] == key:
            return tuple(entry)
    return ()
