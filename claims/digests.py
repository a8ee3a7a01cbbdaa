"""Syntax digests, which tie a stored result to the code that produced it.

A digest covers the abstract syntax tree of a module without its docstrings, so it ignores comments, docstrings and
formatting.

Cost: each file is digested once per process, and again after it changes.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable
from functools import cache
from hashlib import blake2b
from importlib.machinery import PathFinder
from importlib.util import resolve_name
from pathlib import Path
from typing import Any, Final

from ..harness.system import Variant
from ..usercode.digests import imported_names
from ..usercode.ownership import PACKAGE

PACKAGE_PATH: Final = Path(__file__).parents[1]

IGNORED_FIELDS: Final = frozenset({"ctx", "kind", "type_comment", "type_ignores"})
"""Fields of syntax nodes that are redundant or have no effect at run time."""


def file_digest(path: Path) -> str:
    """Return the syntax digest of a file, a digest of its bytes if it is not Python, or "" if it cannot be read."""
    try:
        return _syntax_digest(path.read_bytes())
    except OSError:
        return ""


def implementation_digest(variants: Iterable[Variant]) -> str:
    """Return one syntax digest of the modules in `impl/` that define these variants, and of all that those import."""
    parts = [part for each in variants for part in (each.nodes, each.client, each.operator, *each.mutants, *each.masks)]
    stack = [part.__module__ for part in parts if part is not None]
    sources: dict[str, bytes] = {}
    while stack:
        name = stack.pop()
        if name not in sources and (path := _path_of(name)):
            sources[name] = path.read_bytes()
            package = name if path.stem == "__init__" else name.rpartition(".")[0]
            for imported in (resolve_name(each, package) for each in imported_names(sources[name])):
                stack += (imported, imported.rpartition(".")[0])  # a submodule, or a name in a module
    digests = sorted(map(_syntax_digest, sources.values()))
    return blake2b(" ".join(digests).encode(), digest_size=16).hexdigest()


def _path_of(name: str) -> Path | None:
    package, *parts = name.split(".")
    if package != PACKAGE or not parts:
        return None
    spec = PathFinder.find_spec(parts[-1], [str(PACKAGE_PATH.joinpath(*parts[:-1]))])
    return Path(spec.origin) if spec and spec.origin else None


@cache
def _syntax_digest(source: bytes) -> str:
    try:
        tree = ast.parse(source)
    except SyntaxError, ValueError:
        return blake2b(source, digest_size=16).hexdigest()
    tokens: list[str] = []
    _serialize(tree, tokens)
    return blake2b(" ".join(tokens).encode(), digest_size=16).hexdigest()


def _serialize(node: Any, tokens: list[str]) -> None:
    """Append a canonical form of `node`. Empty fields are omitted, because newer Python versions add such fields."""
    if isinstance(node, ast.Constant):
        tokens.append(ascii(node.value))
    elif isinstance(node, ast.JoinedStr):
        _serialize(["f-string", *_string_parts(node)], tokens)
    elif isinstance(node, ast.AST):
        tokens.append(f"({type(node).__name__}")
        for name in node._fields:
            value: Any = getattr(node, name, None)
            is_empty = value is None or value == [] or (name == "is_lazy" and not value)
            if name not in IGNORED_FIELDS and not is_empty:
                tokens.append(name)
                _serialize(["f-string", *_string_parts(value)] if name == "format_spec" else value, tokens)
        tokens.append(")")
    elif isinstance(node, list):
        tokens.append("[")
        for item in node:
            if not _is_no_op(item):
                _serialize(item, tokens)
        tokens.append("]")
    else:
        tokens.append(ascii(node))


def _is_no_op(node: Any) -> bool:
    """Return whether `node` is a docstring, `...` or `pass`."""
    return isinstance(node, ast.Pass) or (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant))


def _string_parts(node: ast.expr) -> list[Any]:
    """Return the parts of an f-string with adjacent literals merged; Python versions split them differently."""
    parts: list[Any] = []
    for part in node.values if isinstance(node, ast.JoinedStr) else [node]:
        if not isinstance(part, ast.Constant):
            parts.append(part)
        elif parts and isinstance(parts[-1], str):
            parts[-1] += str(part.value)
        elif part.value:
            parts.append(part.value)
    return parts
