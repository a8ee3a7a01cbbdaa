"""Shorter forms of recorded values, for output with one line per change or effect.

A record has each value as text in Python's syntax. The text is only parsed, never evaluated. Text that does not parse,
such as a value that was cut off, is left as it is.
"""

from __future__ import annotations

import ast
import re
import warnings
from typing import Final

from ..histories.steps import Tree, format_tree

PARSED_WIDTH_MAX: Final = 2_000
ROUTING_FIELDS: Final = frozenset({"msg_id", "in_reply_to", "call_id", "reply_to_call"})

PLACEHOLDER: Final = r"<[^<>]*>"
PIECE: Final = re.compile(rf"""'(?:[^'\\]|\\.)*'?|"(?:[^"\\]|\\.)*"?|{PLACEHOLDER}|.""", re.DOTALL)
CLOSERS: Final = {"(": ")", "[": "]", "{": "}"}


def _parse(text: str) -> ast.expr | None:
    try:
        with warnings.catch_warnings(action="ignore"):
            node = ast.parse(text, mode="eval").body
        ast.unparse(node)  # it needs a deeper stack than parsing does
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return None
    return node


def parse_partial(text: str) -> ast.expr | None:
    """Parse a value that may have placeholders such as `<3 more>`. If it was cut off, its last part is dropped."""
    pieces = ["..." if re.fullmatch(PLACEHOLDER, each) else each for each in PIECE.findall(text)]
    closers = ""
    complete = 0, ""
    for position, piece in enumerate(pieces):
        if piece in CLOSERS:
            closers = CLOSERS[piece] + closers
        elif closers and piece == closers[0]:
            closers = closers[1:]
        elif piece == ",":
            complete = position + 1, closers
    end, closers = complete if closers else (len(pieces), "")
    return _parse("".join(pieces[:end]) + closers)


class _WithoutNames(ast.NodeTransformer):
    """Replaces each object with the tuple of its fields."""

    def visit_Call(self, node: ast.Call) -> ast.expr:
        self.generic_visit(node)
        return ast.Tuple([*node.args, *(each.value for each in node.keywords)]) if node.keywords else node


def compact(text: str, *, has_names: bool = True) -> str:
    """Return a value without the class and field names of the objects inside it, and without the IDs of requests.

    Without `has_names`, the names of the outermost object are dropped, too.
    """
    node = _parse(text)
    if node is None:
        return text
    if has_names and isinstance(node, ast.Call):
        node.keywords = [each for each in node.keywords if each.arg not in ROUTING_FIELDS]
        return ast.unparse(_WithoutNames().generic_visit(node))
    return ast.unparse(_WithoutNames().visit(node))


def count_items(tree: Tree | None) -> int | None:
    """Return the size of a collection, or None if the value is not one or was cut off."""
    text = format_tree(tree or "", PARSED_WIDTH_MAX)
    node = None if "..." in text else _parse(text)
    items = node.keys if isinstance(node, ast.Dict) else getattr(node, "elts", None)
    return None if items is None else len(items)


def changed_fields(old: str, new: str) -> list[tuple[str, str, str]]:
    """Return the name and both values of each field that differs, or nothing unless both are objects of one class."""
    before, after = _parse(old), _parse(new)
    if not (isinstance(before, ast.Call) and isinstance(after, ast.Call)) or before.args or after.args:
        return []
    olds, news = ({str(each.arg): ast.unparse(each.value) for each in call.keywords} for call in (before, after))
    if ast.dump(before.func) != ast.dump(after.func) or olds.keys() != news.keys():
        return []
    return [(name, olds[name], value) for name, value in news.items() if olds[name] != value]
