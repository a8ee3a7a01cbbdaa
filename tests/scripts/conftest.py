"""Lets the tests of scripts import `script_stores`."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))
