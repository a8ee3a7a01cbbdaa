"""How upheld is packed: a wheel without native code runs anywhere, and is named so."""

from __future__ import annotations

from pathlib import Path

from setuptools import setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py


class Modules(build_py):
    """All modules of the checkout, which is the package, but this one."""

    def find_package_modules(self, package: str, package_dir: str) -> list[tuple[str, str, str]]:
        """Package, module and file of each."""
        found = super().find_package_modules(package, package_dir)
        return [module for module in found if Path(module[2]).resolve() != Path(__file__).resolve()]


class Wheel(bdist_wheel):
    """Named when all that goes into it is there."""

    def get_tag(self) -> tuple[str, str, str]:
        """The versions of Python, its interface and the machine that it is for."""
        native = [path for path in Path(self.bdist_dir).rglob("*") if path.suffix in {".so", ".pyd"}]
        return super().get_tag() if native else ("py3", "none", "any")


setup(cmdclass={"bdist_wheel": Wheel, "build_py": Modules})
