"""What is installed is what the checkout holds, and nothing else."""

from __future__ import annotations

import ast
import inspect
import os
import platform
import re
import subprocess
import sys
from collections.abc import Iterator
from importlib.metadata import PackageNotFoundError, files
from pathlib import Path

import pytest

import upheld
from upheld import native
from upheld.harness.campaigns.source import NATIVE_SOURCES
from upheld.harness.services.description import stub

CHECKOUT = Path(__file__).resolve().parent.parent
INSTALLED = Path(str(upheld.__file__)).resolve().parent
FOLDERS = sorted(path.parent.name for path in CHECKOUT.glob("*/__init__.py"))
SHIPPED = {".py", ".pyi", ".jsonl", ".json", ".tla", ".cfg", ".html", ".css", ".js"}


def modules() -> list[Path]:
    """Every module of the package in the checkout."""
    inside = [path for folder in FOLDERS for path in (CHECKOUT / folder).rglob("*.py")]
    return sorted([*inside, CHECKOUT / "__init__.py", CHECKOUT / "__main__.py"])


@pytest.fixture(scope="module")
def installed_files() -> list[str]:
    try:
        found = [str(path) for path in files("upheld") or ()]
    except PackageNotFoundError:
        found = []
    if not any(path.startswith("upheld/") for path in found):
        pytest.skip("upheld is not installed as a wheel here; tox does")
    return found


def test_nothing_but_upheld_lands_at_the_top_level(installed_files: list[str]) -> None:
    tops = {path.split("/")[0] for path in installed_files}
    assert {top for top in tops if top != ".." and not top.endswith(".dist-info")} == {"upheld"}


def test_every_file_of_the_rooms_is_installed(installed_files: list[str]) -> None:
    wanted = {
        path.relative_to(CHECKOUT).as_posix()
        for folder in FOLDERS
        for path in (CHECKOUT / folder).rglob("*")
        if path.suffix in SHIPPED and "target" not in path.parts and "__pycache__" not in path.parts
    }
    assert {name for name in wanted if f"upheld/{name}" not in installed_files} == set()


def test_the_sources_of_compiled_files_are_installed_for_the_digest(installed_files: list[str]) -> None:
    sources = [path for folder in NATIVE_SOURCES for path in (CHECKOUT / folder).rglob("*.rs")]
    sources += (CHECKOUT / "harness").rglob("*.c")
    assert {f"upheld/{path.relative_to(CHECKOUT).as_posix()}" for path in sources} <= set(installed_files)


def test_nothing_is_installed_that_the_checkout_does_not_hold(installed_files: list[str]) -> None:
    ours = [path.removeprefix("upheld/") for path in installed_files if path.startswith("upheld/")]
    extra = {
        path
        for path in ours
        if not (CHECKOUT / path).is_file()
        and "__pycache__" not in path
        and "_core" not in path
        and "_preload" not in path
        and INSTALLED / path != stub.STUB.resolve()
    }
    assert extra == set()


def test_the_core_comes_with_the_preload_library_and_the_stub_where_they_work(installed_files: list[str]) -> None:
    libraries = {Path(path).name.partition(".")[0] for path in installed_files if path.endswith((".so", ".pyd"))}
    if "_core" not in libraries:
        pytest.skip("upheld was installed without the Rust core")
    can_preload = platform.libc_ver()[0] == "glibc" and platform.machine() in {"x86_64", "aarch64"}
    assert libraries == ({"_core", "_preload"} if can_preload else {"_core"})
    assert os.access(stub.STUB, os.X_OK) == stub.is_supported()


def test_every_folder_with_modules_is_a_package_of_its_own() -> None:
    assert [path for path in modules() if not path.with_name("__init__.py").exists()] == []


@pytest.mark.slow
def test_inside_the_package_every_import_is_relative() -> None:
    assert [(path, name) for path in modules() for name in imported(path) if name.split(".")[0] == "upheld"] == []


def imported(path: Path) -> Iterator[str]:
    """What a module imports by an absolute name."""
    for node in ast.walk(ast.parse(path.read_text())):
        match node:
            case ast.Import(names=names):
                yield from (name.name for name in names)
            case ast.ImportFrom(module=str(module), level=0):
                yield module


def test_the_face_is_exactly_what_it_says() -> None:
    assert {name for name in dir(upheld) if not name.startswith("_")} == set(upheld.__all__)
    for name in upheld.__all__:
        assert getattr(upheld, name) is not None


def test_every_public_class_function_and_method_has_a_docstring() -> None:
    public = {name: getattr(upheld, name) for name in upheld.__all__}
    classes = {name: value for name, value in public.items() if inspect.isclass(value)}
    functions = {name: value for name, value in public.items() if inspect.isfunction(value)}
    methods = {
        f"{name}.{member}": getattr(cls, member)
        for name, cls in classes.items()
        for member, value in vars(cls).items()
        if inspect.isfunction(value) and not member.startswith("_")
    }
    assert [name for name, value in (classes | functions | methods).items() if not inspect.getdoc(value)] == []


def test_a_name_that_is_not_on_the_face_is_no_attribute() -> None:
    with pytest.raises(AttributeError, match="has no attribute 'Registre'"):
        _ = upheld.Registre


@pytest.mark.skipif("UPHELD_ENGINE" not in os.environ, reason="no engine was asked for")
def test_the_engine_is_the_one_asked_for() -> None:
    assert os.environ["UPHELD_ENGINE"] in {"auto", native.ENGINE}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("backend", "message"),
    [
        pytest.param("rust", "must be auto, native or pure", id="unknown backend"),
        pytest.param("native", "the Rust core cannot be loaded", id="missing core"),
    ],
)
def test_an_unusable_backend_is_a_usage_error(backend: str, message: str, tmp_path: Path) -> None:
    without_core = "import sys; sys.modules['upheld.native._core'] = None; from upheld.cli import main; main()"
    result = subprocess.run(
        [sys.executable, "-c", without_core, "--version"],
        env=os.environ | {"UPHELD_ENGINE": backend},
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 2
    [line] = result.stderr.splitlines()
    assert message in line


def test_the_tests_run_against_what_is_installed() -> None:
    if os.environ.get("TOX_ENV_NAME"):
        assert INSTALLED != CHECKOUT
        assert "site-packages" in str(INSTALLED)
    assert str(CHECKOUT) not in sys.path or INSTALLED == CHECKOUT


RESOLVE_LAZY_NAMES = """
import importlib, sys, types

for module in map(importlib.import_module, sys.stdin.read().split()):
    for name in list(vars(module)):
        if isinstance(vars(module)[name], types.LazyImportType):
            getattr(module, name)
            print(module.__name__, name)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="some modules need Linux")
def test_every_lazy_import_resolves() -> None:
    """Python reports a misspelled or circular lazy import only when its name is first used."""
    paths = [path for path in modules() if re.search(r"(?m)^ *lazy (from|import) ", path.read_text())]
    names = [".".join(("upheld", *path.relative_to(CHECKOUT).with_suffix("").parts)) for path in paths]
    text = " ".join(name.removesuffix(".__init__") for name in names)
    command = [sys.executable, "-c", RESOLVE_LAZY_NAMES]
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "upheld Register" in done.stdout.splitlines()
