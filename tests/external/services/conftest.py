"""Old releases of packages for the tests of real services. They are installed once, in `UPHELD_OLD_LIBRARIES`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest


@pytest.fixture(scope="session")
def downloads(tmp_path_factory):
    return Path(os.environ.get("UPHELD_OLD_LIBRARIES") or tmp_path_factory.mktemp("downloads"))


@pytest.fixture(scope="session")
def install(downloads):
    def install(name, *requirements):
        if not (folder := downloads / name).exists():
            pip = [sys.executable, "-m", "pip"]
            subprocess.run([*pip, "install", "--quiet", "--target", folder, *requirements], check=True)
        return folder

    return install
