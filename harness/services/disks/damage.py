"""The fault `rot` for a service: the ways in which a file is damaged."""

from __future__ import annotations

from typing import Final, NamedTuple

from ...randomness import SeededRng
from .contents import Contents

DAMAGED: Final = "upheld.damaged"
"""The kind of the note that a node's files were damaged."""

TEXTS: Final = {
    "flip": "a bit of byte {} is flipped",
    "cut": "it ends before byte {}",
    "zero": "it has zeros from byte {}",
}


class Damage(NamedTuple):
    """A flipped bit, or the loss of everything from `offset` on. `kind` is a key of `TEXTS`."""

    kind: str
    offset: int
    bit: int

    @classmethod
    def draw(cls, contents: Contents, rng: SeededRng) -> Damage:
        """Draw a damage that changes these contents. They must have data: the zeros at their end are spared."""
        return cls(rng.choice(tuple(TEXTS)), rng.below(len(contents.data)), rng.below(8))

    def apply(self, contents: Contents) -> Contents:
        """Return a damaged copy of the contents."""
        offset = self.offset
        damaged = contents.prefix(contents.size if self.kind == "flip" else offset)
        if self.kind == "zero":
            damaged.size = contents.size
        elif self.kind == "flip" and offset < contents.size:
            byte = contents.data[offset] if offset < len(contents.data) else 0
            damaged.replace(offset, offset + 1, contents.size, bytes([byte ^ 1 << self.bit]))
        return damaged

    def describe(self, name: str, size: int) -> str:
        return f"{name}, of {size:,} bytes, is damaged: {TEXTS[self.kind].format(f'{self.offset:,}')}"
