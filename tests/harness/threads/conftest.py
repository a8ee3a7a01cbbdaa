"""The objects that the tests of `stress` share, importable by name as a user's own would be."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))
