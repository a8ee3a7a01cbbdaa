"""Installs Docker's compose from conda-forge into the folder given as the argument, unless it is installed."""

import runpy
import shutil
import subprocess
import sys
from pathlib import Path

has_plugin = shutil.which("docker") and subprocess.run(["docker", "compose", "version"], check=False).returncode == 0
if not (has_plugin or shutil.which("docker-compose")):
    if not shutil.which("micromamba"):
        sys.exit("These tests need Docker's compose 2 or later, or micromamba to install it.")
    installer = runpy.run_path(str(Path(__file__).parents[1] / "live" / "install.py"))
    installer["install_from_conda"]("docker-compose", sys.argv[1])
