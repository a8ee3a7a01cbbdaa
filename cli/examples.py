"""`upheld examples`: copies the documentation's examples out of the installed package.

With `--json`, it prints the `folder` and the names of the `files`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from itertools import groupby
from pathlib import Path
from typing import Annotated, Final

from .output import Output
from .parameters import Argument
from .status import Status
lazy from ..histories.errors import UsageError
lazy from ..histories.io.sinks import open_atomically
lazy from ..reports.rows import Rows

SOURCE: Final = Path(__file__).parents[1] / "examples"
BUILD_FOLDERS: Final = frozenset({"__pycache__", "node_modules", "target"})


def examples(
    output: Output, folder: Annotated[Path, Argument(metavar="[DIR]", help="Target directory.")] = Path("examples")
) -> Status:
    """Copy the documentation's examples into a directory.

    If a file already exists with different content, nothing is written.
    """
    files = {path.relative_to(SOURCE): path.read_bytes() for path in sorted(SOURCE.rglob("*")) if _is_example(path)}
    changed = [name for name, content in files.items() if _differs(folder / name, content)]
    if changed:
        raise UsageError(f"{folder / changed[0]} already exists with different content; choose another directory")
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        with open_atomically(folder / name) as file:
            file.write(content)
    output.show(lambda: Rows(("path", "content"), list(_describe(folder, files))))
    output.emit_json({"folder": str(folder.absolute()), "files": [name.as_posix() for name in files]})
    return Status.UPHELD


def _describe(folder: Path, files: Mapping[Path, bytes]) -> Iterator[tuple[str, str]]:
    """Yield each top-level file with its summary, and each subdirectory with the names of its entries."""
    for top, names in groupby(files, lambda name: Path(name.parts[0])):
        if top in files:
            yield str(folder / top), _first_docstring_line(files[top])
        else:
            yield f"{folder / top}/", ", ".join(dict.fromkeys(name.parts[1] for name in names))


def _is_example(path: Path) -> bool:
    return path.is_file() and BUILD_FOLDERS.isdisjoint(path.relative_to(SOURCE).parts)


def _differs(path: Path, content: bytes) -> bool:
    return path.exists() and (not path.is_file() or path.read_bytes() != content)


def _first_docstring_line(content: bytes) -> str:
    """Return the first line of a Python file's docstring."""
    try:
        return (ast.get_docstring(ast.parse(content)) or "").partition("\n")[0]
    except SyntaxError:
        return ""
