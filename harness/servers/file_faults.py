"""Damage to the files in a node's folder, on whichever host it is.

Only regular files are chosen. Symbolic links, files with several hard links and other mounted file systems could lead
out of the folder, so they are left alone.
"""

from __future__ import annotations

import shlex
from fnmatch import fnmatchcase
from typing import Final

from ...histories.text import escape
from ..plan import Fault
from ..randomness import SeededRng
from .node import LiveNode

FILE_FAULTS: Final = ("truncate", "bit-flip")

_LIST: Final = "find . -xdev -type f -links 1 -size +0c ! -path '*\n*' -exec stat -c '%s %n' {} +"

_DATA_SIZE: Final = """low=0 high={size}
while [ $low -lt $high ]; do
    middle=$(((low + high) / 2))
    found=$(tail -c +$((middle + 1)) {file} | head -c $((high - middle)) | LC_ALL=C tr -d '\\000' | head -c 1 | wc -c)
    if [ $found -gt 0 ]; then low=$((middle + 1)); else high=$middle; fi
done
echo $low"""
"""A binary search for the size of a file without its trailing zeros. Logs are often preallocated with megabytes of them."""


def damage(node: LiveNode, fault: Fault, pattern: str, rng: SeededRng) -> str:
    """Damage a random file of a stopped node. Return what was done, or "" if no file's path matches `pattern`."""
    listed = (line.partition(" ") for line in node.host.run(_LIST).split("\n") if line)
    sizes = {path: int(size) for size, _, path in listed if size.isdigit() and path.startswith("./")}
    for path in rng.shuffled(
        sorted(each for each in sizes.keys() - node.given_files if fnmatchcase(each[2:], pattern))
    ):
        if size := int(node.host.run(_DATA_SIZE.format(size=sizes[path], file=shlex.quote(path))).split()[-1]):
            return _damage_file(node, fault, path, size, rng)
    return ""


def _damage_file(node: LiveNode, fault: Fault, path: str, size: int, rng: SeededRng) -> str:
    file, place = shlex.quote(path), f"{escape(path[2:])} on {node.server.name}"
    amount = min(max(1, fault.count), size)
    if fault.fault == "truncate":
        node.host.run(f"dd if=/dev/null of={file} bs=1 seek={size - amount}")
        return f"truncated {place} from {size:,} bytes of data to {size - amount:,}"
    offsets = sorted({rng.below(size) for _ in range(amount)})
    node.host.run(
        " &&\n".join(
            f"byte=$(od -An -tu1 -j {offset} -N 1 {file}) && "
            f'printf "\\\\$(printf %o $((byte ^ {1 << rng.below(8)})))" | dd of={file} bs=1 seek={offset} conv=notrunc'
            for offset in offsets
        )
    )
    return f"flipped a bit of {place} at byte {', '.join(map(str, offsets))}"
