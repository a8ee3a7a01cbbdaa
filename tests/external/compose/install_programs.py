"""Installs programs from conda-forge unless they are installed. The arguments are a folder and their names."""

import runpy
import shutil
import subprocess
import sys
from pathlib import Path

PACKAGES = {"docker-compose": "docker-compose", "postgres": "postgresql", "redis-server": "redis-server"}


def is_installed(program):
    if shutil.which(program) or any(Path("/usr/lib/postgresql").glob(f"*/bin/{program}")):
        return True
    if program != "docker-compose" or not shutil.which("docker"):
        return False
    return subprocess.run(["docker", "compose", "version"], capture_output=True, check=False).returncode == 0


folder, *programs = sys.argv[1:]
if missing := [PACKAGES[each] for each in programs if not is_installed(each)]:
    if not shutil.which("micromamba"):
        sys.exit(f"These tests need {', '.join(missing)}, or micromamba to install that.")
    runpy.run_path(str(Path(__file__).parents[1] / "live" / "install.py"))["install_from_conda"](folder, *missing)
