"""Provides Debian's Redis, as for the tests of real servers. Java 25 and Node.js 26 must be on the PATH."""

import runpy
from pathlib import Path

PACKAGES = {"bin/redis-server": "redis-server"}

runpy.run_path(str(Path(__file__).parents[1] / "live" / "install.py"))["install_packages"](PACKAGES)
