"""Interpreters and packages for the tests of real services. They are installed once, in `UPHELD_OLD_LIBRARIES`."""

import os
import shutil
import subprocess
import sys
from importlib.metadata import distribution
from pathlib import Path

import pytest

import upheld

LIBRARIES = ("aiohttp", "httpx", "kademlia", "pysyncobj", "uvicorn")


@pytest.fixture(scope="session")
def downloads(tmp_path_factory):
    return Path(os.environ.get("UPHELD_OLD_LIBRARIES") or tmp_path_factory.mktemp("downloads"))


@pytest.fixture(scope="session")
def install(downloads):
    def install(name, *requirements, python=sys.executable):
        if not (folder := downloads / name).exists():
            subprocess.run([python, "-m", "pip", "install", "--quiet", "--target", folder, *requirements], check=True)
        return folder

    return install


@pytest.fixture(scope="session", params=["3.11", "3.13"])
def interpreter(request, downloads, install):
    """Return a Python of each version, and the variables with which it finds upheld and the libraries."""
    version = request.param
    if sys.version.startswith(f"{version}."):
        return sys.executable, {}
    python = shutil.which(f"python{version}")
    if python is None or subprocess.run([python, "-m", "pip"], capture_output=True, check=False).returncode:
        python = downloads / f"python-{version}" / "bin" / "python"
        if not python.exists():
            if not shutil.which("micromamba"):
                pytest.fail(f"put python{version} or micromamba on the PATH")
            options = ["--yes", "--quiet", "--channel", "conda-forge", "--prefix", python.parents[1]]
            subprocess.run(["micromamba", "create", *options, f"python={version}", "pip"], check=True)
    requirements = [each for each in distribution("upheld").requires if "extra ==" not in each]
    folder = install(f"libraries-{version}", *LIBRARIES, *requirements, python=python)
    (folder / "upheld").unlink(missing_ok=True)
    (folder / "upheld").symlink_to(Path(upheld.__file__).parent)
    return python, {"PYTHONPATH": str(folder)}
