"""Makes the model of a replicated store and the definitions importable by name."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent))
