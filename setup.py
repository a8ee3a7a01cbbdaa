"""Build configuration that `pyproject.toml` cannot express: the package list, the compiled files and the wheel's tag."""

from __future__ import annotations

import os
import platform
import runpy
import subprocess
import sys
import sysconfig
from pathlib import Path

from setuptools import find_packages, setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py
from setuptools_rust import Binding, RustExtension

IS_FREE_THREADED = bool(sysconfig.get_config_var("Py_GIL_DISABLED"))
IS_PURE = os.environ.get("UPHELD_ENGINE") == "pure"
STUB_BUILD = runpy.run_path("harness/services/description/stub.py")


def list_rust_extensions() -> list[RustExtension]:
    """Return the Rust core, and the preload library on the platforms that `native/preload/src/lib.rs` supports."""
    if IS_PURE:
        return []
    # Cargo reuses a core that it built for another Python at the same path, unless this variable changes.
    environment = os.environ | {"PYO3_ENVIRONMENT_SIGNATURE": sysconfig.get_config_var("EXT_SUFFIX")}
    core = RustExtension("upheld.native._core", "native/Cargo.toml", optional=True, debug=False, env=environment)
    is_glibc_linux = sys.platform == "linux" and platform.libc_ver()[0] == "glibc"
    if not is_glibc_linux or platform.machine() not in {"x86_64", "aarch64"}:
        return [core]
    preload = RustExtension(
        "upheld.native._preload", "native/preload/Cargo.toml", binding=Binding.NoBinding, optional=True, debug=False
    )
    return [core, preload]


def find_libraries(folder: str) -> list[Path]:
    """Return the compiled libraries and the stub of the package that is being built in `folder`."""
    libraries = [path for path in Path(folder).glob("upheld/native/*") if path.suffix in {".so", ".pyd"}]
    stub = Path(folder, "upheld", STUB_BUILD["STUB"])
    return [*libraries, stub] if stub.exists() else libraries


class BuildModules(build_py):
    """Builds the stub, and every module except this file, which lies in the package because the repository root does."""

    def run(self) -> None:
        super().run()
        if IS_PURE or not STUB_BUILD["is_supported"]():
            return
        package = Path() if self.editable_mode else Path(self.build_lib, "upheld")
        try:
            STUB_BUILD["build_stub"](package / STUB_BUILD["STUB"])
        except (OSError, subprocess.CalledProcessError) as error:
            self.warn(f"executables cannot be simulated, because the stub was not built: {error}")

    def find_package_modules(self, package: str, package_dir: str) -> list[tuple[str, str, str]]:
        found = super().find_package_modules(package, package_dir)
        return [module for module in found if Path(module[2]).resolve() != Path(__file__).resolve()]


class BuildWheel(bdist_wheel):
    """Packs only the libraries of this build, and tags the wheel as pure Python if there are none."""

    def run(self) -> None:
        # An earlier build may have left libraries for other source code or, if it was interrupted, for another Python.
        for folder in (self.get_finalized_command("build").build_lib, self.bdist_dir):
            for library in find_libraries(folder):
                library.unlink()
        super().run()

    def get_tag(self) -> tuple[str, str, str]:
        return super().get_tag() if find_libraries(self.bdist_dir) else ("py3", "none", "any")


setup(
    packages=["upheld", *(f"upheld.{name}" for name in find_packages())],
    rust_extensions=list_rust_extensions(),
    cmdclass={"bdist_wheel": BuildWheel, "build_py": BuildModules},
    # A free-threaded Python cannot load a core for the stable ABI (abi3), so it gets one for its own version.
    options={} if IS_FREE_THREADED else {"bdist_wheel": {"py_limited_api": "cp315"}},
)
