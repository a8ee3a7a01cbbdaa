"""Builds a Go package with the user's toolchain.

Go's own build cache keeps the compiled packages, and notices any change to the source, the toolchain or the overlay.
Only the linker runs again. Each executable is private to this process, so another build cannot replace it mid-run.
"""

from __future__ import annotations

import atexit
import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from tempfile import mkdtemp

from ....histories.errors import UsageError
from ..time_control import UncontrolledTime
from .overlay import INTERLEAVING_FLAGS, OverlayMismatch, write_overlay
from .package import GoPackage


@cache
def build_ordinary(package: GoPackage) -> Path:
    """Return the executable of an ordinary build, which is reused until `forget_builds` is called.

    Raises:
        UsageError: Go is not installed, or the package does not compile.
    """
    executable = _make_folder() / "node"
    _run_go(package, "build", "-buildmode=exe", "-buildvcs=false", "-o", str(executable), *package.targets)
    return executable


@cache
def build_virtual(package: GoPackage, *, interleaves: bool) -> Path:
    """Return an executable that runs in virtual time, which is reused until `forget_builds` is called.

    Raises:
        UncontrolledTime: The runtime of this toolchain cannot be patched.
        UsageError: Go is not installed, or the package does not compile.
    """
    settings = json.loads(_run_go(package, "env", "-json", "GOROOT", "GOVERSION"))
    problem = f"upheld cannot patch the runtime of {settings['GOVERSION'] or 'this version of Go'}"
    folder = _make_folder()
    # Go refuses to overlay files in its module cache, where it keeps downloaded toolchains. A link avoids that path.
    goroot, executable = folder / "goroot", folder / "node"
    goroot.symlink_to(settings["GOROOT"])
    try:
        overlay = write_overlay(goroot, folder, interleaves=interleaves)
    except OverlayMismatch as error:
        raise UncontrolledTime(f"{problem} ({error}); it is tested with Go 1.24 to 1.26") from error
    flags = ["-buildmode=exe", "-trimpath", "-buildvcs=false", f"-overlay={overlay}", "-o", str(executable)]
    if interleaves:
        flags += INTERLEAVING_FLAGS
    toolchain = {
        "GOROOT": str(goroot),
        "GOTOOLCHAIN": "local",
        "PATH": os.pathsep.join((str(goroot / "bin"), *os.get_exec_path())),
    }
    try:
        _run_go(package, "build", *flags, *package.targets, environment=toolchain)
    except _GoFailed as error:
        build_ordinary(package)  # raises if the package itself is at fault
        reason = next((line for line in error.output.splitlines() if not line.startswith("#")), "the build failed")
        raise UncontrolledTime(f"{problem} ({reason})") from error
    return executable


def forget_builds() -> None:
    """Make the next build of each package look at its source again."""
    build_ordinary.cache_clear()
    build_virtual.cache_clear()


class _GoFailed(UsageError):
    def __init__(self, package: GoPackage, output: str) -> None:
        super().__init__("\n    ".join((f"cannot build the Go package in {package.folder}:", *output.splitlines())))
        self.output = output


def _run_go(package: GoPackage, *arguments: str, environment: Mapping[str, str] | None = None) -> str:
    """Run the `go` command in the package's folder, and return its output."""
    try:
        process = subprocess.run(  # noqa: S603  # the user's toolchain
            ["go", *arguments],  # noqa: S607
            cwd=package.folder,
            env={**os.environ, "PWD": str(package.folder), **(environment or {})},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            check=False,
        )
    except OSError as error:
        raise UsageError(
            f"cannot run `go` to build {package.folder}: {error.strerror}. Install Go and add it to the PATH"
        ) from error
    if process.returncode:
        raise _GoFailed(package, process.stderr)
    return process.stdout


def _make_folder() -> Path:
    """Create a folder that is removed when this process exits."""
    folder = mkdtemp(prefix="upheld-go-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return Path(folder)
