"""Tears, compared with every state that a small model of ext4 can leave. Its pages have two sectors of two bytes."""

import random
from itertools import product
from typing import NamedTuple

import pytest

from upheld.harness.randomness import SeededRng, stream
from upheld.harness.services.disks import tears
from upheld.harness.services.disks.contents import Contents

PAGE, SECTOR, PAGES = 4, 2, 3


@pytest.fixture
def small_pages(monkeypatch):
    monkeypatch.setattr(tears, "PAGE_BYTES", PAGE)
    monkeypatch.setattr(tears, "SECTOR_BYTES", SECTOR)


class Inode(NamedTuple):
    """A size, and for each page the name of its block, or None for a hole."""

    size: int
    blocks: tuple


class State(NamedTuple):
    """The page cache after some calls, the inode in the running and the last committed transaction, and the disk."""

    calls_done: int
    cache: bytes
    running: Inode
    committed: Inode
    disk: frozenset


def page_of(data, number):
    return data[number * PAGE : (number + 1) * PAGE].ljust(PAGE, b"\0")


def apply_call(data, call):
    """Apply ("write", offset, bytes) or ("resize", size)."""
    if call[0] == "resize":
        return data[: call[1]].ljust(call[1], b"\0")
    _, offset, written = call
    return data[:offset].ljust(offset, b"\0") + written + data[offset + len(written) :]


def with_block(state, number, name, contents):
    blocks = (*state.running.blocks[:number], name, *state.running.blocks[number + 1 :])
    disk = frozenset({**dict(state.disk), name: contents}.items())
    return state._replace(running=state.running._replace(blocks=blocks), disk=disk)


def after_write(state, start, end):
    """A write to the last page sets the size at once if that page has a block."""
    size, blocks = state.running
    page_end = size - size % PAGE + PAGE
    if size % PAGE and blocks[size // PAGE] and start < page_end and end > size:
        return state._replace(running=Inode(min(end, page_end), blocks))
    return state


def after_call(state, call):
    state = state._replace(calls_done=state.calls_done + 1, cache=apply_call(state.cache, call))
    if call[0] == "write":
        return after_write(state, call[1], call[1] + len(call[2]))
    size = call[1]
    kept = tuple(name if number * PAGE < size else None for number, name in enumerate(state.running.blocks))
    state = state._replace(running=Inode(size, kept))
    number, rest = divmod(size, PAGE)
    if rest and kept[number]:  # the end of the last page becomes zeros with the same transaction
        head = dict(state.disk)[kept[number]][:rest]
        if page_of(head, 0) != dict(state.disk)[kept[number]]:
            state = with_block(state, number, ("cut", number, state.calls_done), page_of(head, 0))
    return state


def after_writeback(state, number, *, cuts_pages):
    """Yield the states after a sector or all of one page has reached the disk."""
    name, new = state.running.blocks[number], page_of(state.cache, number)
    disk = dict(state.disk)
    if name:
        for start in range(0, PAGE, SECTOR):
            yield with_block(state, number, name, apply_call(disk[name], ("write", start, new[start : start + SECTOR])))
    if not name and not any(new):  # no call writes zeros
        return
    written = with_block(state, number, name or ("new", number, state.calls_done), new)
    size, end = state.running.size, min(len(state.cache), (number + 1) * PAGE)
    if end <= size:
        yield written
    elif not any(state.cache[size : number * PAGE]):  # appends are written in order
        for new_size in range(max(size, number * PAGE) + 1, end + 1) if cuts_pages else [end]:
            yield written._replace(running=written.running._replace(size=new_size))


def ext4_results(durable, calls, *, cuts_pages=False):
    """Return the contents after a power loss, for every order of calls, writebacks and commits."""
    blocks = tuple(("old", number) if any(page_of(durable, number)) else None for number in range(PAGES))
    disk = frozenset((name, page_of(durable, name[1])) for name in blocks if name)
    inode = Inode(len(durable), blocks)
    pending = [State(0, durable, inode, inode, disk)]
    seen = set(pending)
    while pending:
        state = pending.pop()
        following = [state._replace(committed=state.running)]
        if state.calls_done < len(calls):
            following.append(after_call(state, calls[state.calls_done]))
        for number in range(-(-len(state.cache) // PAGE)):
            following += after_writeback(state, number, cuts_pages=cuts_pages)
        pending += set(following) - seen
        seen.update(following)
    return {
        b"".join(dict(each.disk).get(name, bytes(PAGE)) for name in each.committed.blocks)[: each.committed.size]
        for each in seen
    }


def contents_of(data):
    return Contents(bytearray(data).rstrip(b"\0"), len(data))


def torn_results(durable, calls, draws=200):
    current = durable
    for call in calls:
        current = apply_call(current, call)
    resizes = [call[1] for call in calls if call[0] == "resize"]
    rng, results = SeededRng(stream(0, "tears")), set()
    for number in range(draws):
        torn = tears.tear_pages(contents_of(durable), contents_of(current), resizes, rng, is_committed=number % 4 > 0)
        assert not torn.data.endswith(b"\0")
        results.add(bytes(torn.data).ljust(torn.size, b"\0"))
    return results


def draw_case(seed, unit):
    """Return synced contents and up to three calls, whose offsets and sizes are multiples of `unit`."""
    rng, offsets = random.Random(seed), range(0, PAGES * PAGE + 1, unit)
    size = rng.choice(offsets)
    durable = current = (b"." * rng.choice([size, *offsets]))[:size].ljust(size, b"\0")
    calls = []
    for letter in [b"a", b"b", b"c"][: rng.randint(1, 3)]:
        start, end = sorted(rng.sample(offsets, 2))
        if rng.random() < 0.3:
            calls.append(("resize", rng.choice([each for each in offsets if each != len(current)])))
        else:
            calls.append(("write", start, letter * (end - start)))
        current = apply_call(current, calls[-1])
    return durable, calls


@pytest.mark.usefixtures("small_pages")
def test_whole_pages_tear_only_as_on_ext4(size):
    for seed in range(size(30)):
        durable, calls = draw_case(seed, PAGE)
        assert torn_results(durable, calls, 60) <= ext4_results(durable, calls), (durable, calls)


@pytest.mark.usefixtures("small_pages")
def test_other_writes_differ_from_ext4_only_in_where_an_append_ends(size):
    for seed in range(size(20)):
        durable, calls = draw_case(seed, 1)
        assert torn_results(durable, calls, 60) <= ext4_results(durable, calls, cuts_pages=True), (durable, calls)


@pytest.mark.usefixtures("small_pages")
@pytest.mark.parametrize(
    ("durable", "calls"),
    [
        pytest.param(b"", [("write", 0, b"a" * 11)], id="append to an empty file"),
        pytest.param(b"....", [("write", 4, b"a" * 8)], id="append of pages"),
        pytest.param(b".", [("write", 1, b"a")], id="append within a sector"),
        pytest.param(b"", [("write", 8, b"aaaa")], id="write beyond the end"),
        pytest.param(bytes(12), [("write", 0, b"a" * 12)], id="write to a hole"),
        pytest.param(b"....", [("resize", 12), ("write", 4, b"a" * 8)], id="growth in one step"),
        pytest.param(b"......", [("resize", 0), ("write", 0, b"a" * 6)], id="truncate and rewrite"),
        pytest.param(b"....", [("write", 4, b"aaaa"), ("write", 0, b"bb")], id="append and header"),
    ],
)
def test_common_patterns_have_every_result_of_ext4(durable, calls):
    assert torn_results(durable, calls) == ext4_results(durable, calls)


@pytest.mark.usefixtures("small_pages")
def test_an_overwrite_keeps_any_set_of_pages_or_a_prefix_of_sectors():
    sets = {b"".join(pages) for pages in product([b"....", b"aaaa"], repeat=PAGES)}
    prefixes = {(b"a" * length).ljust(12, b".") for length in range(0, 12, SECTOR)}
    assert torn_results(b"." * 12, [("write", 0, b"a" * 12)], 400) == sets | prefixes


@pytest.mark.usefixtures("small_pages")
def test_an_append_leaves_zeros_only_in_the_page_that_it_continues():
    results = torn_results(b".", [("write", 1, b"a" * 7)])
    assert {each for each in results if b"\0" in each} == {b".\0\0\0", b".a\0\0"}


@pytest.mark.parametrize("length", [7, 24, 56, 64, 512])
def test_a_record_is_cut_only_where_a_page_ends_in_a_long_log(length):
    boundaries = {number * tears.PAGE_BYTES % length for number in range(length)}
    results = torn_results(b"." * length, [("write", length, b"a" * length)])
    assert {len(each) % length for each in results} == boundaries
