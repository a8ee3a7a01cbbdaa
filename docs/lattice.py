"""Print the lattice of consistency models as Graphviz source, from which `lattice.svg` is drawn.

python docs/lattice.py | dot -Tsvg > docs/lattice.svg
"""

from __future__ import annotations

import sys
from typing import Final

from upheld.specs.consistency.models import MODELS

FILLS: Final = {
    "eventual": "#e8e3f4",
    "session": "#dcecf7",
    "fifo": "#d5efe9",
    "causal": "#e3f1d4",
    "register": "#fbeccd",
    "sequential": "#f9dccf",
    "linearizable": "#f9dccf",
    "isolation": "#ececec",
}
"""The color of each family."""


def drawing() -> str:
    """Yield the Graphviz source. Stronger models are higher, and edges lead to the models that they imply."""
    boxes = [
        f'"{name}" [label="{_in_two_lines(name)}", fillcolor="{FILLS[name.partition(".")[0]]}"]' for name in MODELS
    ]
    lines = [f'"{name}" -> "{weaker}"' for name, model in MODELS.items() for weaker in model.implies]
    style = 'node [shape=box, style="rounded,filled", fontname=monospace, fontsize=11]; edge [arrowhead=none]'
    return "\n".join(("digraph lattice {", "nodesep=0.15; ranksep=0.35", style, *boxes, *lines, "}"))


def _in_two_lines(name: str) -> str:
    """Return a label with the model's family and name."""
    return name.replace(".", r".\n", 1)


if __name__ == "__main__":
    sys.stdout.write(drawing())
