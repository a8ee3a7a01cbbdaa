import shutil
import sys
from pathlib import Path

import pytest

from upheld.harness.services.description import stub

sys.path.append(str(Path(__file__).parent))


@pytest.fixture(scope="session", autouse=True)
def _needs_stub():
    if not stub.is_supported():
        pytest.skip("needs Linux on x86-64")
    if not stub.STUB.exists():
        pytest.skip("upheld was installed without the stub")


@pytest.fixture(scope="session")
def programs(tmp_path_factory):
    """Return a `Programs`, which compiles the C files of programs/ and runs them as services."""
    from c_programs import Programs

    if not shutil.which("cc"):
        pytest.skip("needs a C compiler")
    return Programs(tmp_path_factory.mktemp("executables").resolve())
