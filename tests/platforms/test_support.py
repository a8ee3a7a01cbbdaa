"""Features that need Linux or POSIX: they are refused elsewhere, and their imports stay out of the other features."""

from __future__ import annotations

import ast
import configparser
import re
import shutil
from collections.abc import Iterator
from importlib.util import resolve_name
from pathlib import Path
from types import SimpleNamespace

import pytest

from upheld import UsageError, cluster
from upheld.harness import platform_support

ROOT = Path(__file__).parents[2]
STORED = ROOT / "tests" / "stored"
SERVICE_RUN = "file-store-service/reference-file-store-service.linearizable-0"
MAELSTROM_RUN = "maelstrom/unique-ids-0-4cd9e4f8"


@pytest.fixture
def pretend(monkeypatch):
    """`pretend("win32")`: the platform checks see this system, and raise their real error."""
    monkeypatch.setattr(platform_support, "UsageError", UsageError)
    return lambda platform: monkeypatch.setattr(platform_support, "sys", SimpleNamespace(platform=platform))


@pytest.mark.parametrize(
    ("platform", "command", "message"),
    [
        ("win32", "maelstrom -w echo --bin node", "running a Maelstrom node needs Linux or macOS"),
        ("win32", f"replay {MAELSTROM_RUN}", "running a Maelstrom node needs Linux or macOS"),
        ("win32", "live --start server --client none.py:ask", "a cluster of servers needs Linux"),
        ("win32", "run documented/file_store.py", "a simulated service needs Linux"),
        ("darwin", "verify documented/file_store.py", "a simulated service needs Linux"),
        ("darwin", f"replay {SERVICE_RUN}", "a simulated service needs Linux"),
        ("darwin", "replay live/1", "a cluster of servers needs Linux"),
        ("darwin", f"replay {MAELSTROM_RUN}", "the time mode 'preload' needs Linux"),
        ("darwin", "maelstrom -w echo --bin node --time kernel", "the time mode 'kernel' needs Linux"),
        ("darwin", "maelstrom -w echo --bin main.go --time cooperative", "virtual time for Go needs Linux"),
    ],
)
def test_a_command_is_refused_in_one_sentence(platform, command, message, pretend, upheld, tmp_path):
    shutil.copytree(STORED / "programs" / "documented", tmp_path / "documented")
    (tmp_path / "main.go").write_text("package main")
    name, *arguments = command.split()
    pretend(platform)
    result = upheld(name, *([STORED / "kept" / "saved" / arguments[0]] if name == "replay" else arguments))
    assert (result.status, result.out) == (2, "")
    assert re.fullmatch(f"upheld: {message}; run upheld in [^.]+", " ".join(result.err.split()))
    assert not (tmp_path / "runs").exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "verify examples/cell.py --runs 2",
        "run examples/cell.py --runs 2",
        "conform paxos examples/suites/paxos.py:PAXOS --runs 2",
        "exhaust examples/cell.py --variant as-written",
        "check examples/stale.jsonl",
        "spec explore two-phase",
        "stress queue:Queue --model queue --runs 2",
        "sql sqlite:// --transactions 20",
    ],
)
def test_a_portable_command_is_not_refused(command, pretend, upheld):
    """On other platforms a refusal skips its test, so a wrong one would go unnoticed there."""
    upheld("examples")
    pretend("win32")
    result = upheld(*command.split())
    assert result.status in {0, 1, 3}, result


def test_a_cluster_is_refused_before_its_folder_is_created(pretend, tmp_path):
    pretend("darwin")
    with pytest.raises(UsageError, match="needs Linux"), cluster("server", folder=tmp_path / "servers"):
        pass
    assert not (tmp_path / "servers").exists()


NOT_MODULES = {"benchmarks", "build", "docs", "examples", "native", "tests"}
POSIX_MODULES = {"curses", "fcntl", "grp", "posix", "pty", "pwd", "readline", "resource", "syslog", "termios", "tty"}
PARTLY_POSIX = re.compile(r"_?(errno|mmap|os|select|signal|socket|time)\.\w+")
ON_WINDOWS = {
    *(f"errno.{name}" for name in ("EACCES", "EDQUOT", "EMFILE", "ENFILE", "ENOMEM", "ENOSPC", "ENXIO", "EOPNOTSUPP")),
    *(f"os.{name}" for name in ("_exit", "close", "dup", "lseek", "strerror", "write")),
    "signal.SIGTERM",
}
"""The members of those modules that are known to exist there. Add others after a look at Python's documentation."""

IMPORT = re.compile(r"\n *(?:lazy )?(?:import ([\w.]+)|from ([\w.]+) import (\([^)]*|.*))")


def read_sources() -> dict[str, str]:
    """Return the text of each module, by its path in the package."""
    packages = [each.parent for each in ROOT.glob("*/__init__.py") if each.parent.name not in NOT_MODULES]
    paths = [*ROOT.glob("*.py"), *ROOT.glob("native/*.py"), *(path for each in packages for path in each.rglob("*.py"))]
    return {path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8") for path in paths}


def module_name(path: str) -> str:
    return f"upheld/{path}".removesuffix(".py").removesuffix("/__init__").replace("/", ".")


def find_imports(path: str, source: str) -> set[str]:
    """Return the names that a module imports anywhere, and its own package. Parsing all modules would take seconds."""
    package = f"upheld/{path}".rpartition("/")[0].replace("/", ".")
    names = {package}
    for plain, origin, members in IMPORT.findall(source):
        module = plain or resolve_name(origin, package)
        names.update([module, *(f"{module}.{member}" for member in re.findall(r"\w+", members))])
    return names


def find_unguarded_imports(node: ast.AST) -> Iterator[str]:
    """Yield the absolute imports that are neither in a `try` nor under or after a test of `sys.platform`."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Import):
            yield from (alias.name for alias in child.names)
        elif isinstance(child, ast.ImportFrom) and not child.level:
            yield child.module
        elif isinstance(child, ast.If) and "sys.platform" in ast.unparse(child.test):
            if isinstance(child.body[-1], ast.Return | ast.Raise):
                return
        elif not isinstance(child, ast.Try):
            yield from find_unguarded_imports(child)


def test_only_linux_modules_can_reach_a_posix_import():
    """The type checks for Windows skip the Linux modules, so this test also covers the names that these import."""
    settings = configparser.ConfigParser(interpolation=None)
    settings.read(ROOT / "tox.ini", encoding="utf-8")
    linux_only = tuple(re.findall(r"--exclude upheld/(\S+)", settings["platforms"]["linux_only"]))
    assert all((ROOT / path).exists() for path in linux_only)
    sources = read_sources()
    imports = {path: find_imports(path, source) for path, source in sources.items()}
    reaching = [
        path
        for path, names in imports.items()
        if (names & POSIX_MODULES and POSIX_MODULES.intersection(find_unguarded_imports(ast.parse(sources[path]))))
        or (path.startswith(linux_only) and any(map(PARTLY_POSIX.fullmatch, names - ON_WINDOWS)))
    ]
    assert "harness/servers/loss_helper.py" in reaching
    for imported in reaching:  # the list grows
        assert imported.startswith(linux_only), f"{imported} imports what Windows lacks, perhaps through {reaching}"
        name = module_name(imported)
        reaching.extend(path for path, names in imports.items() if name in names and path not in reaching)
