"""What a torn power loss leaves of a file whose latest changes were not synced.

`tear_pages` follows ext4 with `data=ordered`, its default.

Sources: the kernel's Documentation/filesystems/ext4/journal.rst, and the properties of ext4-ordered in table 1 and
section 2.2 of Pillai et al., "All File Systems Are Not Created Equal" (OSDI 2014), the ALICE paper.

- Names, sizes and the allocation of pages are metadata, and a transaction of the journal is atomic (journal.rst). A
  power loss here keeps all of those changes or none. `ftruncate` records its size in one step, even ahead of the
  data of an earlier append (`ext4_setattr` in fs/ext4/inode.c).
- Data is not journaled (journal.rst), and overwrites are not ordered ("Overwrite -> Any op" in the paper). Any set of
  the overwritten pages may be new. Within a page, only a sector is atomic ("Single block overwrite").
- A new page is written before the metadata that refers to it, so it is whole or absent ("Single block append"). A
  page of zeros counts as a hole, which needs a new page.
- An append may be lost although later changes remain ("Append -> Any op"). What remains of it is a prefix, without
  holes ("Multi-block prefix append", "Append -> Append").
- If an append begins in a page that has a block, the size may be committed before the data, which leaves zeros up to
  the end of that page (`ext4_da_write_end`; reproduced in "ext4: defer updating i_disksize until endio", linux-ext4,
  March 2023).
- A rename over another file does not write the new file's data first, as with the mount option `noauto_da_alloc`
  (Documentation/admin-guide/ext4.rst). By default, ext4 protects that one pattern.

One rule differs from ext4, which cuts a write only at the boundary of a page. A log in a short run seldom reaches one,
so an append is also cut where a boundary could fall in a longer log; see `_draw_size`. The zeros justify that cut: even
a store that keeps its records within pages cannot rely on an append being atomic.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import gcd
from typing import Final

from ...randomness import SeededRng
from .contents import Contents

SECTOR_BYTES: Final = 512
PAGE_BYTES: Final = 4096

ZEROS_ODDS: Final = (1, 3)
"""How often an append that can leave zeros does. It is chosen to find bugs, not measured on a real disk."""

APPEND_WEIGHTS: Final = {"nothing": 1, "all": 1, "prefix": 2}
OVERWRITE_WEIGHTS: Final = {"nothing": 1, "all": 1, "prefix": 2, "some": 2, "all but one": 2}
"""The weights of what remains. Only a missing page shows that a commit mark needs a checksum."""


def tear_pages(
    durable: Contents, current: Contents, resizes: Sequence[int], rng: SeededRng, *, is_committed: bool
) -> Contents:
    """Return what remains of a file.

    Args:
        durable: Its contents at its last sync.
        current: Its contents at the power loss.
        resizes: The sizes that calls such as `ftruncate` have given it since that sync, in order.
        rng: The source of all choices.
        is_committed: Whether the journal committed the machine's changes to metadata.
    """
    uncut_size = min(durable.size, current.size, *resizes)
    if not is_committed:
        # What was written after a truncation went to other blocks, to which no durable metadata refers.
        end = durable.size if uncut_size == durable.size else _page_start(uncut_size)
        pages = [page for page in _changed_pages(durable, current, end) if any(durable.data[page])]
        return _overwrite(durable, current, _draw_written(durable, pages, rng))

    append_start = min(resizes[-1] if resizes else durable.size, current.size)
    resized = durable.prefix(uncut_size)
    end = _page_start(append_start)
    page_end = min(end + PAGE_BYTES, current.size)
    has_block = any(resized.data[end:append_start])
    if has_block and any(current.data[append_start:page_end]) and rng.happens(*ZEROS_ODDS):
        resized.size = page_end
        sectors = slice(end, rng.choice(range(append_start - append_start % SECTOR_BYTES, page_end, SECTOR_BYTES)))
        overwritten = _draw_written(resized, _changed_pages(resized, current, end), rng)
        return _overwrite(resized, current, [*overwritten, sectors])

    resized.size = _draw_size(append_start, current, rng)
    # Otherwise, the page in which an append begins is written before the size grows. For a hole, that is one step.
    appended = []
    if resized.size > append_start:
        appended.append(slice(end, resized.size))
    elif current.size == append_start or has_block:
        end = append_start
    overwritten = _draw_written(resized, _changed_pages(resized, current, end), rng)
    return _overwrite(resized, current, overwritten + appended)


def fills_hole(durable: Contents, start: int, data: bytes) -> bool:
    """Return whether writing `data` at `start` gives contents to a page of zeros, which ext4 may have to allocate."""
    for offset in range(_page_start(start), start + len(data), PAGE_BYTES):
        end = offset + PAGE_BYTES
        if not any(durable.data[offset:end]) and any(data[max(0, offset - start) : end - start]):
            return True
    return False


def _page_start(offset: int) -> int:
    return offset - offset % PAGE_BYTES


def _draw_size(append_start: int, current: Contents, rng: SeededRng) -> int:
    """Return the size of a file that has grown from `append_start` by writes."""
    kept = rng.weighted(APPEND_WEIGHTS)
    if kept != "prefix":
        return append_start if kept == "nothing" else current.size
    # Records of 56 bytes meet the boundary of a page at multiples of 8, and those of 64 bytes never straddle one.
    # An append that starts a page, such as the header of a file, has the same boundaries in a run of any length.
    step = gcd(append_start, current.size, PAGE_BYTES) if append_start % PAGE_BYTES else PAGE_BYTES
    if cuts := range(append_start + step, current.size, step):
        cut = rng.choice(cuts)
        if any(current.data[max(append_start, _page_start(cut - 1)) : cut]):  # no file ends in a page that was skipped
            return cut
    return rng.choice((append_start, current.size))


def _changed_pages(old: Contents, new: Contents, end: int) -> list[slice]:
    """Return the pages that differ, up to the offset `end`."""
    data_end = min(end, max(len(old.data), len(new.data)))
    pages = (slice(start, min(start + PAGE_BYTES, end)) for start in range(0, data_end, PAGE_BYTES))
    return [page for page in pages if old.data[page].rstrip(b"\0") != new.data[page].rstrip(b"\0")]


def _draw_written(old: Contents, pages: list[slice], rng: SeededRng) -> list[slice]:
    """Return the parts of these pages that reached the disk."""
    kept = rng.weighted(OVERWRITE_WEIGHTS)
    if kept == "nothing" or not pages:
        return []
    if kept == "all":
        return pages
    if kept == "some":
        return [page for page in pages if rng.happens(1, 2)]
    index = rng.below(len(pages))
    if kept == "all but one":
        return pages[:index] + pages[index + 1 :]
    last = pages[index]
    if any(old.data[last]):
        cut = rng.choice(range(last.start, last.stop, SECTOR_BYTES)) + SECTOR_BYTES
        last = slice(last.start, min(cut, last.stop))
    return [*pages[:index], last]


def _overwrite(old: Contents, new: Contents, parts: Sequence[slice]) -> Contents:
    """Return `old` with these parts of `new`."""
    length = min(old.size, max(len(old.data), len(new.data)))
    data = bytearray(old.data.ljust(length, b"\0"))
    source = new.data[:length].ljust(length, b"\0")
    for part in parts:
        data[part] = source[part]
    return Contents(data.rstrip(b"\0"), old.size)
