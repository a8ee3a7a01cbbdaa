"""Finds and digests the user's code that a run depends on: source files, wherever they are, and package versions.

The search starts at the modules under test and follows their import statements, including those inside functions. So
the result does not depend on which runs a process has made, or on what else it has imported. For a module name that is
computed, it takes what was really imported along with the importing module, and all modules in that module's folder.
"""

from __future__ import annotations

import ast
import sys
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from hashlib import blake2b
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec, resolve_name
from pathlib import Path
from typing import Final

from ..histories.errors import UsageError
from .derived import DerivedData, find_derived
from .ownership import PACKAGE, display_path, owner
from .packages import identify_package
from .sources import IMPORTED_BY, read_source, record_imports, sources_on_disk

IMPORT_FUNCTIONS: Final = frozenset({"import_module", "__import__", "spec_from_file_location", "run_path"})
TYPE_CHECKS: Final = frozenset({"TYPE_CHECKING", "typing.TYPE_CHECKING"})
NEVER_TRUE: Final = TYPE_CHECKS | {"__name__ == '__main__'"}
"""Conditions that are false in an imported module."""


@dataclass(frozen=True)
class UserCode:
    """The user's code that some modules depend on.

    Attributes:
        digest: A digest of the names and sources of the modules. It does not depend on their location.
        origins: The modules, by name or by path, and the files that `record_input` added.
        sources: The contents of their files, by path.
        folders: The folders from which the top-level modules are imported, in the order of `sys.path`.
        versions: The versions of the installed packages that they import, by top-level name.
        derived: What the modules computed at their import. It is part of the digest.
    """

    digest: str
    origins: frozenset[str]
    sources: Mapping[str, bytes]
    folders: tuple[str, ...]
    versions: Mapping[str, str]
    derived: DerivedData

    def require_unchanged(self) -> None:
        """Raise `UsageError` if a file has changed since this process imported it."""
        on_disk = sources_on_disk()
        if changed := [file for file, source in self.sources.items() if on_disk.get(file) != source]:
            raise UsageError(f"{display_path(min(changed))} has changed since it was imported; start again")


def find_user_code(origins: Iterable[str]) -> UserCode:
    """Return the code that these modules depend on, given their names or absolute paths. Nothing is imported."""
    pending, visited, specs, scanned = set(origins), set[str](), _Specs(), set[tuple[Path, str]]()
    found, sources, folders, packages, entries = set[str](), {}, set[str](), set[str](), set[str]()
    while pending:
        visited.add(origin := pending.pop())
        if _is_data_file(origin):
            sources[origin] = read_source(origin)
            found.add(origin)
            entries.add(f"{Path(origin).name} {blake2b(sources[origin]).hexdigest()}")
            continue
        spec = specs[origin]
        if spec is None or spec.origin is None:
            continue
        if owner(spec.origin) == "user" or origin.endswith(".py"):
            file, sources[spec.origin] = Path(spec.origin), read_source(spec.origin)
            found.add(origin)
            entries.add(f"{spec.name} {source_digest(sources[spec.origin])}")
            depth = spec.name.count(".") + (spec.submodule_search_locations is not None)
            folders.update(map(str, file.parents[depth : depth + 1]))
            package = spec.parent or ""
            imported = _imports(spec.name, package, sources[spec.origin])
            if "*" in imported and (file.parent, package) not in scanned:
                scanned.add((file.parent, package))
                pending |= set(_modules_below(file.parent, package)) - visited
            pending |= {*imported, *IMPORTED_BY[spec.origin]} - visited
        elif owner(spec.origin) == "library":
            found.add(origin)
            packages.add(origin.partition(".")[0])
    derived = {key: each for file in sources for key, each in find_derived(file).items()}
    entries.update(blake2b(each.content).hexdigest() for each in derived.values())
    digest = blake2b("\n".join(sorted(entries)).encode(), digest_size=16).hexdigest()
    in_order = dict.fromkeys([*filter(folders.__contains__, sys.path), *sorted(folders)])
    versions = {name: identify_package(name, _location_of(specs[name])) for name in sorted(packages)}
    return UserCode(digest, frozenset(found), sources, tuple(in_order), versions, derived)


def record_program(origin: str, folders: Iterable[str], *, started_by: str) -> bool:
    """Record that a file depends on a program which other processes run as `__main__`, and pin the program's sources.

    `origin` is the path of a script or the name of a module, which imports from `folders`. Return whether it exists.
    """
    sys.path += [each for each in folders if each not in sys.path]
    specs = _Specs()
    if (package := specs[origin]) and package.submodule_search_locations is not None:
        origin += ".__main__"
    spec = specs[origin]
    if spec is None or spec.origin is None:
        return False
    IMPORTED_BY[started_by].add(origin)
    IMPORTED_BY[spec.origin] |= _imports(spec.name, spec.parent or "", read_source(spec.origin), TYPE_CHECKS)
    record_imports(find_user_code([origin]).sources)
    return True


def record_input(file: Path, *, named_by: str) -> None:
    """Record that a module depends on the contents of a file, which has an absolute path."""
    IMPORTED_BY[named_by].add(str(file))


def _is_data_file(origin: str) -> bool:
    return not origin.endswith(".py") and Path(origin).is_absolute() and Path(origin).is_file()


@cache
def source_digest(source: bytes) -> str:
    """Return a digest of a source file that does not depend on its line ends."""
    return blake2b(source.replace(b"\r\n", b"\n")).hexdigest()


def _location_of(spec: ModuleSpec | None) -> Path:
    assert spec is not None
    return Path(next(iter(spec.submodule_search_locations or ()), spec.origin or ""))


class _Specs(dict[str, ModuleSpec | None]):
    """The spec of each module outside of upheld that has a file or is a package. No parent package is imported."""

    def __missing__(self, origin: str) -> ModuleSpec | None:
        package, _, name = origin.rpartition(".")
        spec = None
        with suppress(ImportError, ValueError):
            if origin.endswith(".py") and Path(origin).is_absolute():
                spec = ModuleSpec(Path(origin).stem, None, origin=origin)
            elif not package:
                spec = None if name in {PACKAGE, "__main__", "*", ""} else find_spec(name)
            elif name and (parent := self[package]) and parent.submodule_search_locations:
                spec = PathFinder.find_spec(name, list(parent.submodule_search_locations))
                if spec:
                    spec.name = origin
        self[origin] = spec if spec and (spec.origin is None or Path(spec.origin).is_file()) else None
        return self[origin]


def _modules_below(folder: Path, package: str) -> Iterator[str]:
    for path in folder.rglob("*.py"):
        if all(map(str.isidentifier, parts := path.relative_to(folder).with_suffix("").parts)):
            yield ".".join((package, *parts)).lstrip(".").removesuffix(".__init__")


@cache
def _imports(module: str, package: str, source: bytes, never_true: frozenset[str] = NEVER_TRUE) -> frozenset[str]:
    """Return the modules that a module may import and the packages that contain them, with `*` for a computed name."""
    modules: set[str] = set()
    for name in (module, *imported_names(source, never_true)):
        with suppress(ImportError):  # a relative import outside of a package
            parts = resolve_name(name, package).split(".")
            modules.update(".".join(parts[:end]) for end in range(1, len(parts) + (name != module)))
    return frozenset(modules)


@cache
def imported_names(source: bytes, never_true: frozenset[str] = NEVER_TRUE) -> frozenset[str]:
    """Return the possibly relative names that a module imports, as in `.package.name`, with `*` if it computes one."""
    try:
        with warnings.catch_warnings(action="ignore"):  # an invalid escape sequence is for the import to report
            nodes: list[ast.AST] = [ast.parse(source)]
    except SyntaxError, ValueError:  # an extension module, or an error that the import will report
        return frozenset()
    names: set[str] = set()
    while nodes:
        match node := nodes.pop():
            case ast.Import():
                names.update(alias.name for alias in node.names)
            case ast.ImportFrom():
                prefix = "." * node.level + (f"{node.module}." if node.module else "")
                names.update(prefix + alias.name for alias in node.names)
            case ast.Call(ast.Name(called) | ast.Attribute(_, called), arguments) if called in IMPORT_FUNCTIONS:
                is_named = "import" in called and arguments and isinstance(arguments[0], ast.Constant)
                names.add(str(ast.literal_eval(arguments[0])) if is_named else "*")
        is_skipped = isinstance(node, ast.If) and ast.unparse(node.test) in never_true
        nodes += node.orelse if isinstance(node, ast.If) and is_skipped else ast.iter_child_nodes(node)
    return frozenset(names)
