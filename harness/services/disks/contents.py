"""The contents of a file, without the zeros at its end. A preallocated log can have gigabytes of those."""

from __future__ import annotations

import os
from dataclasses import dataclass
from errno import ENXIO
from os import lseek
from pathlib import Path


def read_range(descriptor: int, start: int, end: int) -> bytes:
    """Return this range of a file without trailing zeros, and without reading a final hole. It moves the descriptor."""
    data_end = start
    try:
        while data_end < end:
            hole = lseek(descriptor, lseek(descriptor, data_end, os.SEEK_DATA), os.SEEK_HOLE)
            data_end = hole if hole > data_end else end  # some file systems report no progress
    except OSError as error:
        if error.errno != ENXIO:  # that one means that no more data follows
            data_end = end
    end = min(data_end, end)
    parts = []
    # Linux returns at most 2 GiB at a time.
    while start < end and (part := os.pread(descriptor, end - start, start)):
        parts.append(part)
        start += len(part)
    return b"".join(parts).rstrip(b"\0")


@dataclass
class Contents:
    """`size` bytes, of which all after `data` are zeros. `data` never ends with a zero, so equal contents compare equal.

    It becomes a `bytearray` at its first change, since that copies it.
    """

    data: bytes | bytearray = b""
    size: int = 0

    @classmethod
    def read(cls, path: Path) -> Contents:
        with path.open("rb", buffering=0) as file:
            size = file.seek(0, os.SEEK_END)
            return cls(read_range(file.fileno(), 0, size), size)

    def write(self, path: Path) -> None:
        with path.open("wb") as file:
            file.write(self.data)
            file.truncate(self.size)

    def prefix(self, size: int) -> Contents:
        """Return a copy of up to `size` bytes."""
        return Contents(self.data[:size].rstrip(b"\0"), min(size, self.size))

    def find_differences(self, other: Contents, end: int) -> range:
        """Return the offsets from the first byte that differs to the last, among those before `end`."""
        bits = int.from_bytes(self.data[:end], "little") ^ int.from_bytes(other.data[:end], "little")
        lowest_bit = bits & -bits
        return range((lowest_bit.bit_length() - 1) // 8, (bits.bit_length() + 7) // 8) if bits else range(0)

    def replace(self, start: int, end: int, size: int, data: bytes | bytearray) -> None:
        """Replace a range with `data` followed by zeros, and set the size."""
        if isinstance(self.data, bytes):
            self.data = bytearray(self.data)
        rest = self.data[end:size]
        del self.data[min(start, size) :]
        for offset, part in ((start, data), (end, rest)):
            if part:
                self.data += bytes(offset - len(self.data)) + part
        if self.data.endswith(b"\0"):
            self.data = self.data.rstrip(b"\0")
        self.size = size
