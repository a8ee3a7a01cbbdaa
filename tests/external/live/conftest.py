"""These tests share `probing` with those of the harness."""

import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "harness"))

if "TOX_ENV_NAME" in os.environ:  # whoever kills tox means the servers, too
    from probing import die_with_parent

    die_with_parent()
