import shutil
import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parent))


@pytest.fixture(scope="session")
def scripted(tmp_path_factory):
    """Return a runner for a copy of the scripted servers, so that tests can put files beside their description."""
    from step_scripts import SOURCES, Runner

    return Runner(shutil.copytree(SOURCES, tmp_path_factory.mktemp("go").resolve() / "scripted"))
