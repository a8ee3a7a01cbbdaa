"""Makes sure that there is a browser with its driver: Debian's packages, installed where that is allowed."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys

PACKAGES = {"chromium": "chromium", "chromedriver": "chromium-driver"}


def main() -> None:
    missing = [package for program, package in PACKAGES.items() if shutil.which(program) is None]
    if not missing:
        return
    if shutil.which("apt-get") is None or os.geteuid() != 0:
        sys.exit(
            f"The browser tests need {' and '.join(PACKAGES)} on the PATH. On Debian: sudo apt-get install {' '.join(missing)}"
        )
    subprocess.run(["apt-get", "update"], check=True)
    subprocess.run(["apt-get", "install", "-y", "--no-install-recommends", *missing], check=True)


if __name__ == "__main__":
    main()
