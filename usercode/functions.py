"""The functions in the user's files that a run could execute, and their statements."""

from __future__ import annotations

import ast
import warnings
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

SKIPPED_DECORATORS: Final = frozenset({"abstractmethod", "cache", "fixture", "lru_cache", "overload"})
"""Decorators of functions that no run is meant to execute, or whose result may have been cached before the runs."""

SKIPPED_METHODS: Final = frozenset({"__repr__", "__str__"})
FUNCTIONS_MAX: Final = 6
"""The number of unexecuted functions that a message names."""

CONSTRUCTORS: Final = frozenset({"__init__", "__post_init__", "__new__"})

Definition = ast.FunctionDef | ast.AsyncFunctionDef


class Function(NamedTuple):
    """A function, with its qualified name and, for each statement, the lines that belong to no statement inside it."""

    name: str
    statements: list[range]

    def unexecuted(self, executed: set[int]) -> list[int]:
        """Return the first line of each statement that has none of the `executed` lines."""
        return [lines.start for lines in self.statements if executed.isdisjoint(lines)]

    def is_entered(self, executed: set[int]) -> bool:
        return len(self.unexecuted(executed)) < len(self.statements)


def format_ranges(lines: Collection[int]) -> str:
    """Format line numbers, as in `3, 7-9`."""
    present = set(lines)
    starts = sorted(line for line in present if line - 1 not in present)
    ends = sorted(line for line in present if line + 1 not in present)
    return ", ".join(str(start) if start == end else f"{start}-{end}" for start, end in zip(starts, ends, strict=True))


def functions_by_file(sources: Mapping[str, bytes], skipped_classes: Collection[str]) -> dict[str, list[Function]]:
    """Return the functions of each file, except tests, checkers, stubs, those that an import calls, and these classes'."""
    trees = {}
    for file, source in sources.items():
        with suppress(SyntaxError, ValueError), warnings.catch_warnings(action="ignore"):  # as for an extension module
            trees[file] = ast.parse(source)
    at_import, skipped = _called_at_import(trees.values()), {*skipped_classes, *_named_in_claims(trees.values())}
    return {
        file: [
            Function(".".join(path), statements)
            for path, definition in _definitions(tree, ())
            if path[0] not in skipped and not _is_skipped(path, definition, at_import)
            if (statements := list(_statements(definition)))
        ]
        for file, tree in trees.items()
    }


def _definitions(node: ast.AST, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Definition]]:
    for child in ast.iter_child_nodes(node):
        inner = (*path, child.name) if isinstance(child, Definition | ast.ClassDef) else path
        if isinstance(child, Definition):
            yield inner, child
        yield from _definitions(child, inner)


def _is_skipped(path: tuple[str, ...], definition: Definition, at_import: Collection[str]) -> bool:
    is_test = path[0].startswith(("test_", "Test"))
    runs_at_import = path[0] in at_import and (len(path) == 1 or (len(path) == 2 and path[1] in CONSTRUCTORS))
    is_decorated = any(_name_of(each) in SKIPPED_DECORATORS for each in definition.decorator_list)
    return is_test or runs_at_import or is_decorated or definition.name in SKIPPED_METHODS


def _own_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the nodes inside `node`, without entering functions."""
    for child in ast.iter_child_nodes(node):
        yield child
        if not isinstance(child, Definition | ast.Lambda):
            yield from _own_nodes(child)


def _statements(definition: Definition) -> Iterator[range]:
    """Yield the lines of each statement that has an effect. For a compound statement, these are its header."""
    for node in _own_nodes(definition):
        match node:
            case ast.Expr(ast.Constant()) | ast.Pass() | ast.Global() | ast.Nonlocal() | ast.AnnAssign(value=None):
                continue
            case ast.Raise(ast.expr() as error) if _name_of(error) == "NotImplementedError":
                continue
            case ast.stmt():
                inner = (each.lineno for each in ast.walk(node) if isinstance(each, ast.stmt) and each is not node)
                end = min(inner, default=(node.end_lineno or node.lineno) + 1)
                yield range(node.lineno, max(end, node.lineno + 1))


def _called_at_import(trees: Iterable[ast.Module]) -> set[str]:
    """Return the names that module-level code calls, directly or through module-level functions."""
    pending: list[ast.AST] = list(trees)
    functions = [each for tree in pending for each in ast.iter_child_nodes(tree) if isinstance(each, Definition)]
    names: set[str] = set()
    while pending:
        nodes = list(_own_nodes(pending.pop()))
        calls = [node for node in nodes if isinstance(node, ast.Call)]
        decorators = [each for node in nodes for each in getattr(node, "decorator_list", ())]
        new = {_name_of(each) for each in (*calls, *decorators)} - names
        pending += [each for each in functions if each.name in new]
        names |= new
    return names


def _named_in_claims(trees: Iterable[ast.Module]) -> set[str]:
    """Return the names in the arguments of `Claim(...)`, which are checkers and not part of the implementation."""
    claims = (
        node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Call) and _name_of(node) == "Claim"
    )
    return {node.id for claim in claims for node in ast.walk(claim) if isinstance(node, ast.Name)}


def _name_of(expression: ast.expr) -> str:
    """Return `name` for `name`, `module.name` and calls of these, and otherwise ""."""
    match expression:
        case ast.Call(function):
            return _name_of(function)
        case ast.Name(name) | ast.Attribute(_, name):
            return name
    return ""
