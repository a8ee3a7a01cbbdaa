"""Provides the servers and tools of these tests: Debian's packages, installed where that is allowed.

Debian has no MongoDB. It is installed from conda-forge into the folder given as the argument, if there is micromamba.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

PACKAGES = {
    "bin/redis-server": "redis-server",
    "bin/etcd": "etcd-server",
    "lib/postgresql/*/bin/initdb": "postgresql",
    "sbin/mariadbd": "mariadb-server",
    "sbin/pgbouncer": "pgbouncer",
    "sbin/nft": "nftables",
    "sbin/ip": "iproute2",
    "sbin/sshd": "openssh-server",
    "bin/java": "default-jre-headless",
    "share/java/zookeeper.jar": "libzookeeper-java",
    "lib/*/faketime": "libfaketime",
}
POLICY = Path("/usr/sbin/policy-rc.d")
"""Debian starts a server when it is installed, unless this program forbids it, as it does in containers."""


def install_from_conda(prefix: str, *packages: str) -> None:
    subprocess.run(["micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge", *packages], check=True)


def install_packages(packages: dict[str, str]) -> None:
    missing = [package for pattern, package in packages.items() if not any(Path("/usr").glob(pattern))]
    if not missing:
        return
    if shutil.which("apt-get") is None or os.geteuid() != 0 or not POLICY.exists():
        sys.exit(f"These tests need packages, some of which start services: sudo apt-get install {' '.join(missing)}")
    subprocess.run(["apt-get", "update"], check=True)
    unattended = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    subprocess.run(["apt-get", "install", "-y", "--no-install-recommends", *missing], check=True, env=unattended)


if __name__ == "__main__":
    install_packages(PACKAGES)
    if not shutil.which("mongod") and shutil.which("micromamba"):
        install_from_conda(sys.argv[1], "mongodb")
