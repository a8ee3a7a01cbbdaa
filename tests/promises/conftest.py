"""What the promises share, importable by name."""

import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parent))


@pytest.fixture(autouse=True)
def own_import_path(monkeypatch):
    """Importing a file from `programs/` would leave the plugin in that folder installed for later tests."""
    monkeypatch.setattr(sys, "path", list(sys.path))
