"""Syntax digests, which tie a stored result to the code that produced it.

A digest covers the abstract syntax tree of a module without its docstrings, so it ignores comments, docstrings and
formatting. It is the same on Python 3.11 to 3.14.

Cost: each file is parsed once per process, and again after it changes.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from functools import cache
from hashlib import blake2b
from importlib.util import resolve_name
from pathlib import Path
from typing import Any, Final, NamedTuple

from ..harness.system import Variant

PACKAGE: Final = __name__.partition(".")[0]
PACKAGE_PATH: Final = Path(__file__).parents[1]

IGNORED_FIELDS: Final = frozenset({"ctx", "kind", "type_comment", "type_ignores"})
"""Fields of syntax nodes that are redundant or have no effect at run time."""


class ParsedModule(NamedTuple):
    """The syntax digest of a module, and the names that it imports (relative ones with leading dots)."""

    digest: str
    imports: tuple[str, ...]


def file_digest(path: Path) -> str:
    """Return the syntax digest of a file, a digest of its bytes if it is not Python, or "" if it cannot be read."""
    try:
        return _parse(path.read_bytes()).digest
    except OSError:
        return ""


def implementation_digests(variants: Iterable[Variant]) -> list[str]:
    """Return the syntax digests of the modules in `impl/` that define these variants, and of all that those import."""
    parts = [part for each in variants for part in (each.nodes, each.client, each.operator, *each.mutants, *each.masks)]
    stack = [part.__module__ for part in parts if part is not None]
    modules: dict[str, ParsedModule] = {}
    while stack:
        name = stack.pop()
        if name not in modules and (path := _path_of(name)):
            modules[name] = _parse(path.read_bytes())
            package = name if path.stem == "__init__" else name.rpartition(".")[0]
            stack += (resolve_name(imported, package) for imported in modules[name].imports)
    return sorted(module.digest for module in modules.values())


def _path_of(name: str) -> Path | None:
    package, *parts = name.split(".")
    if package != PACKAGE or not parts:
        return None
    base = PACKAGE_PATH.joinpath(*parts)
    # Compare the spelling: on a case-insensitive file system, the class `Bank` would be taken for bank.py.
    if f"{base.name}.py" in _listing(base.parent):
        return base.with_suffix(".py")
    return base / "__init__.py" if base.name in _listing(base.parent) and "__init__.py" in _listing(base) else None


@cache
def _listing(folder: Path) -> frozenset[str]:
    return frozenset(path.name for path in folder.iterdir()) if folder.is_dir() else frozenset()


@cache
def _parse(source: bytes) -> ParsedModule:
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):
        return ParsedModule(blake2b(source, digest_size=16).hexdigest(), ())
    tokens: list[str] = []
    _serialize(tree, tokens)
    return ParsedModule(blake2b(" ".join(tokens).encode(), digest_size=16).hexdigest(), tuple(_imports(tree)))


def _serialize(node: Any, tokens: list[str]) -> None:
    """Append a canonical form of `node`. Empty fields are omitted, because newer Python versions add such fields."""
    if isinstance(node, ast.Constant):
        tokens.append(ascii(node.value))
    elif isinstance(node, ast.JoinedStr):
        _serialize(["f-string", *_string_parts(node)], tokens)
    elif isinstance(node, ast.AST):
        tokens.append(f"({type(node).__name__}")
        for name in node._fields:
            value = getattr(node, name, None)
            if name not in IGNORED_FIELDS and value is not None and value != []:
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


def _imports(tree: ast.Module) -> Iterator[str]:
    """Yield the module of each `from` import, and `module.name` for each name, since it may be a submodule."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom):
            module = "." * node.level + (node.module or "")
            yield module
            yield from (f"{module}{'.' if node.module else ''}{alias.name}" for alias in node.names)
