import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parent))


@pytest.fixture(scope="session")
def scripted(tmp_path_factory):
    """Return a runner for a copy of the scripted servers, so that tests can put files beside their description."""
    from step_scripts import SOURCES, Runner

    return Runner(shutil.copytree(SOURCES, tmp_path_factory.mktemp("go").resolve() / "scripted"))


@pytest.fixture(scope="session")
def prebuilt(scripted):
    """Return the scripted Go server as an ordinary executable."""
    executable = scripted.here.parent / "prebuilt"
    subprocess.run(["go", "build", "-buildvcs=false", "-ldflags=-w", "-o", executable], cwd=scripted.here, check=True)
    return executable


@pytest.fixture(params=["PYTHON", "GO", "GO_EXECUTABLE"])
def run_in_each_runtime(scripted, request):
    """Return `scripted.run` for one runtime, with the machines of generated plans."""
    from upheld.harness.services.description.stub import STUB

    if request.param == "GO_EXECUTABLE":
        if not STUB.exists():
            pytest.skip("upheld was installed without the stub")
        request.getfixturevalue("prebuilt")
    return partial(scripted.run, service=request.param)
