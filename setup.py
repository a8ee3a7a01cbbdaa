"""Build configuration that `pyproject.toml` cannot express: the package list and the wheel's platform tag."""

from __future__ import annotations

from pathlib import Path

from setuptools import find_packages, setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py


class BuildModules(build_py):
    """Builds every module except this file, which lies in the package because the repository root is the package."""

    def find_package_modules(self, package: str, package_dir: str) -> list[tuple[str, str, str]]:
        found = super().find_package_modules(package, package_dir)
        return [module for module in found if Path(module[2]).resolve() != Path(__file__).resolve()]


class BuildWheel(bdist_wheel):
    """Tags the wheel as pure Python if the optional Rust extensions were not built."""

    def get_tag(self) -> tuple[str, str, str]:
        native = [path for path in Path(self.bdist_dir).rglob("*") if path.suffix in {".so", ".pyd"}]
        return super().get_tag() if native else ("py3", "none", "any")


setup(
    packages=["upheld", *(f"upheld.{name}" for name in find_packages())],
    cmdclass={"bdist_wheel": BuildWheel, "build_py": BuildModules},
)
