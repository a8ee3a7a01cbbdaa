"""Provides Debian's servers for these tests, as for those of real servers."""

import runpy
from pathlib import Path

PACKAGES = {"bin/etcd": "etcd-server", "bin/redis-server": "redis-server", "lib/postgresql/*/bin/initdb": "postgresql"}

runpy.run_path(str(Path(__file__).parents[1] / "live" / "install.py"))["install_packages"](PACKAGES)
