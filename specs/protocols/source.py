"""Mistakes that only the source of a protocol class shows, because Python runs them without complaint."""

from __future__ import annotations

import ast
import linecache
from collections.abc import Collection
from types import FunctionType

from ...histories.errors import UsageError

_PACKAGE_PREFIX = f"{__name__.partition('.')[0]}.specs."


def check_source(base: type, decorators: Collection[str]) -> None:
    """Raise `UsageError` if the class has one of `decorators` without its `@`, or an `all(...)` that is always true."""
    definition = None if base.__module__.startswith(_PACKAGE_PREFIX) else _definition_of(base)
    if definition is None:
        return
    for statement in definition.body:
        match statement:
            case ast.Expr(ast.Name(name) | ast.Call(ast.Name(name))) if name in decorators:
                raise UsageError(f"'{name}' in {base.__name__} (line {statement.lineno}) has no effect; write @{name}")
    for node in ast.walk(definition):
        match node:
            case ast.Call(ast.Name("all"), [ast.GeneratorExp(item) | ast.ListComp(item)]) if advice := _advice(item):
                raise UsageError(f"all(...) in {base.__name__} (line {node.lineno}) is always true, because {advice}")


def _advice(item: ast.expr) -> str:
    """Return why the item of a comprehension is always true and what to do, or "" if it may be false."""
    match item:
        case ast.GeneratorExp():
            return "each item is a generator; wrap that in all(...) or any(...) too"
        case ast.List(parts) | ast.Tuple(parts) if not all(isinstance(each, ast.Starred) for each in parts):
            return f"each item is a {type(item).__name__.lower()}; make it a condition, joining its parts with 'and'"
    return ""


def _definition_of(base: type) -> ast.ClassDef | None:
    """Return the innermost class statement with the name of `base` around one of its methods, or None without source."""
    codes = (each.__code__ for each in vars(base).values() if isinstance(each, FunctionType))
    code = next((each for each in codes if each.co_qualname == f"{base.__qualname__}.{each.co_name}"), None)
    if code is None:
        return None
    linecache.checkcache(code.co_filename)
    try:
        module = ast.parse("".join(linecache.getlines(code.co_filename)))
    except SyntaxError:  # the file has changed since it was imported
        return None
    classes = (each for each in ast.walk(module) if isinstance(each, ast.ClassDef) and each.name == base.__name__)
    around = [each for each in classes if each.lineno <= code.co_firstlineno <= (each.end_lineno or 0)]
    return around[-1] if around else None
