"""Runs `go vet` on the Go code that needs no download. These tests belong to `tox -e vet`.

Most of that code compiles only with the patched standard library, so the tests use an overlay.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path, PurePosixPath

import pytest

from upheld.harness.programs.go.build import _link_with_host
from upheld.harness.programs.go.overlay import MAELSTROM, NODE, PORTS, SERVER, Runtime, write_overlay

pytestmark = [
    pytest.mark.long,  # the first run compiles the standard library
    pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed"),
    pytest.mark.linux("patches the Go runtime"),
]

ROOT = Path(__file__).resolve().parents[3]
MODULES = sorted(
    path.parent.relative_to(ROOT).as_posix()
    for folder in ("benchmarks", "examples", "tests")
    for path in (ROOT / folder).rglob("go.mod")
    if "require" not in path.read_text()
)

Vet = Callable[..., subprocess.CompletedProcess[str]]


@pytest.fixture(scope="module")
def vet(tmp_path_factory: pytest.TempPathFactory) -> Vet:
    """Return a function that runs `go vet` in a folder. `added` is the text of one more file of `upheld/sim`."""
    folder = tmp_path_factory.mktemp("vet")
    goroot = folder / "goroot"
    _link_with_host(goroot, Path(subprocess.check_output(["go", "env", "GOROOT"], text=True).strip()))
    environment = os.environ | {"GOROOT": str(goroot), "GOTOOLCHAIN": "local", "CGO_ENABLED": "0"}

    def run(
        directory: Path, *arguments: str, added: str | None = None, system: str = "linux", runtime: Runtime = NODE
    ) -> subprocess.CompletedProcess[str]:
        files = {goroot / "src" / "upheld" / "sim" / "added.go": added} if added else {}
        overlay = write_overlay(goroot, folder, runtime, files)
        command = ["go", "vet", "-trimpath", f"-overlay={overlay}", *arguments]
        return subprocess.run(
            command, cwd=directory, env=environment | {"GOOS": system}, capture_output=True, text=True, check=False
        )

    return run


@pytest.mark.parametrize("runtime", [MAELSTROM, NODE, SERVER], ids=["maelstrom", "node", "server"])
def test_the_packages_that_upheld_adds_files_to(vet: Vet, tmp_path: Path, runtime: Runtime) -> None:
    packages = sorted({str(PurePosixPath(name).parent) for name in runtime.added})
    done = vet(tmp_path, *packages, runtime=runtime)
    assert done.returncode == 0, done.stderr


def test_the_host(vet: Vet, tmp_path: Path) -> None:
    done = vet(tmp_path, "upheld/sim")
    assert done.returncode == 0, done.stderr


def test_the_runtime_for_macos(vet: Vet, tmp_path: Path) -> None:
    done = vet(tmp_path, "runtime", "syscall", "upheld/sim", system="darwin", runtime=NODE.extend(PORTS["darwin"]))
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("module", MODULES)
def test_a_module_without_dependencies(vet: Vet, module: str) -> None:
    done = vet(ROOT / module, "./...")
    assert done.returncode == 0, done.stderr


def test_a_mistake_in_an_added_file_is_reported(vet: Vet, tmp_path: Path) -> None:
    done = vet(tmp_path, "upheld/sim", added="package sim\nfunc mistake() { lastEffect = lastEffect }\n")
    assert done.returncode != 0
    assert "self-assignment" in done.stderr
