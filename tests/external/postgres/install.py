"""Provides Debian's PostgreSQL for these tests, as for those of real servers."""

import runpy
from pathlib import Path

PACKAGES = {"lib/postgresql/*/bin/initdb": "postgresql"}

runpy.run_path(str(Path(__file__).parents[1] / "live" / "install.py"))["install_packages"](PACKAGES)
