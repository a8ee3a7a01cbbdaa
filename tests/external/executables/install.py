"""Provides Debian's packages for these tests, as for those of real servers."""

import runpy
from pathlib import Path

PACKAGES = {"bin/redis-server": "redis-server", "bin/node": "nodejs", "bin/javac": "default-jdk-headless"}

runpy.run_path(str(Path(__file__).parents[1] / "live" / "install.py"))["install_packages"](PACKAGES)
