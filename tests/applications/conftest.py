import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[1] / "executable_servers"))
sys.path.append(str(Path(__file__).parents[1] / "races"))
