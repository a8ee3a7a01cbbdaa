"""Models that are defined by legal orders of operations, and the causal ones by a causal order that explains the reads.

Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency", 2017, section 2, for CC, CCv and CM; Lipton and
Sandberg, "PRAM", 1988; Hutto and Ahamad, "Slow Memory", 1990; Lamport 1979 and Goodman 1989 for sequential consistency;
Herlihy and Wing 1990; Shao, Pierce and Welch, "Multi-writer Consistency Conditions for Shared Memory Objects", 2003, and
Lamport 1986 for regular and safe registers.

An operation that reads and writes does both at once. One that nobody completed and that read something, such as a cas, took
effect after all that its session had done and before nothing: where sessions have orders of their own, it has one, too, with
what its session had read by then (`views`).

The definitions of CC, CCv and CM begin with "there is a causal order". Those that end in `_by_every_order` try every
strict partial order that contains the order of sessions. The others take the least one, the closure of the order of
sessions and of who read from whom, which suffices: a causal order under which the reads are explained has every read
behind the write that it returned, so it contains the least one; and when a causal order explains the reads, so does every
smaller one that still has each read behind its write. For its pasts are smaller, and an explanation (a total order of a
past) that is cut down to a smaller past respects the smaller order and stays legal: the write that a read returned is
still there, and what followed it and is gone had not come between. `tests/differential/test_consistency.py` compares the two.
"""

from __future__ import annotations

from collections.abc import Iterator

from .small import INITIAL, Facts, causal_order, is_acyclic, members, partial_orders, reads_from, total_orders, union

Relation = tuple[int, ...]


def has_order(facts: Facts, among: int, before: Relation, checked: int, key: int | None = None) -> bool:
    """Whether some total order of `among` that respects `before` has the reads of `checked` return the last writes.

    Every order is tried; of two that began with the same operations and left the same values, one. With a key, only what
    was read and written there counts.
    """
    reads = [found if key is None else tuple(read for read in found if read[0] == key) for found in facts.reads]
    tried = set()

    def go_on(left: int, last: tuple[int, ...]) -> bool:
        if not left:
            return True
        if (left, last) in tried:
            return False
        tried.add((left, last))
        for each in members(left):
            if before[each] & left:
                continue
            if checked >> each & 1 and any(last[read] != source for read, source in reads[each]):
                continue
            after = last
            if facts.writes[each]:
                changed = list(last)
                for written in facts.writes[each]:
                    changed[written] = each
                after = tuple(changed)
            if go_on(left & ~(1 << each), after):
                return True
        return False

    return go_on(among & facts.every, (INITIAL,) * len(facts.writers_of))


# --- causality


def is_cc_under(facts: Facts, co: Relation) -> bool:
    """CC: the past of each operation, in which all but its own answer is hidden, has a legal order."""
    return all(has_order(facts, past(co, each), co, 1 << each) for each in members(facts.readers))


def is_cm_under(facts: Facts, co: Relation) -> bool:
    """CM: the past of each operation, in which the answers of its session stay, has a legal order."""
    return all(has_order(facts, past(co, each), co, facts.so[each] | 1 << each) for each in range(len(facts.so)))


def is_ccv_under(facts: Facts, co: Relation) -> bool:
    """CCv: one total order contains the causal one, and of every past it is a legal order for the last answer."""
    return any(returns(facts, co, order) for order in total_orders(co))


def returns(facts: Facts, seen: Relation, order: tuple[int, ...], among: int = -1) -> bool:
    """Whether the operations of `among` read the last write, by this order, of those that they see."""
    return all(
        last_write(order, seen[each] & facts.others(key, each)) == source
        for each in members(facts.readers & among)
        for key, source in facts.reads[each]
    )


def last_write(order: tuple[int, ...], seen: int) -> int:
    """The last of these in this order, INITIAL where there are none."""
    return next((each for each in reversed(order) if seen >> each & 1), INITIAL)


def past(co: Relation, each: int) -> int:
    """An operation and its causes."""
    return co[each] | 1 << each


def causal_orders(facts: Facts) -> Iterator[Relation]:
    """Every strict partial order that contains the order of sessions."""
    return partial_orders(facts.so)


def weak_by_every_order(facts: Facts) -> bool:
    return any(is_cc_under(facts, co) for co in causal_orders(facts))


def memory_by_every_order(facts: Facts) -> bool:
    return any(is_cm_under(facts, co) for co in causal_orders(facts))


def convergence_by_every_order(facts: Facts) -> bool:
    return any(is_ccv_under(facts, co) for co in causal_orders(facts))


def no_circularity(facts: Facts) -> bool:
    """Nothing is its own cause: Burckhardt's hb, for the least visibility, which is who read from whom."""
    return is_acyclic(union(facts.so, reads_from(facts)))


def weak(facts: Facts) -> bool:
    return no_circularity(facts) and is_cc_under(facts, causal_order(facts))


def memory(facts: Facts) -> bool:
    return no_circularity(facts) and is_cm_under(facts, causal_order(facts))


def convergence(facts: Facts) -> bool:
    """CCv; that a total order contains given pairs is asked as whether they have a cycle."""
    if not no_circularity(facts):
        return False
    co = causal_order(facts)
    return explains(facts, co, co)


def explains(facts: Facts, seen: Relation, arbitrated: Relation, among: int = -1) -> bool:
    """Whether an order of all operations that contains `arbitrated` has those of `among` read the last writes they see."""
    constraints = list(arbitrated)
    for each in members(facts.readers & among):
        for key, source in facts.reads[each]:
            visible = seen[each] & facts.others(key, each)
            if source == INITIAL:
                if visible:
                    return False
            elif not visible >> source & 1:
                return False
            else:
                constraints[source] |= visible & ~(1 << source)
    return is_acyclic(constraints)


# --- one order for each session


def pram(facts: Facts) -> bool:
    """Each session has a legal order of all writes and its own reads, in which every session's order is kept."""
    return all(has_order(facts, facts.writers | own, facts.so, own) for own in views(facts))


def slow(facts: Facts) -> bool:
    """The same for each key by itself."""
    return all(
        has_order(facts, (facts.writers_of[key] | own) & on_key, facts.so, own & on_key, key)
        for own in views(facts)
        for key, on_key in keys(facts)
    )


def views(facts: Facts) -> list[int]:
    """The readers that share an order: those of each session that completed, and each other one with those before it."""
    found: dict[int, int] = {}
    for reader in members(facts.readers):
        if facts.definite >> reader & 1:
            session = facts.session[reader]
            found[session] = found.get(session, 0) | 1 << reader
    left = members(facts.readers & ~facts.definite)
    return [*found.values(), *(1 << reader | facts.so[reader] & facts.readers for reader in left)]


def keys(facts: Facts) -> list[tuple[int, int]]:
    """Each key, and the operations that touch it."""
    found = list(facts.writers_of)
    for each in members(facts.readers):
        for key, _ in facts.reads[each]:
            found[key] |= 1 << each
    return list(enumerate(found))


# --- one order for all


def sequential(facts: Facts) -> bool:
    return has_order(facts, facts.every, facts.so, facts.readers)


def sequential_per_key(facts: Facts) -> bool:
    return all(has_order(facts, on_key, facts.so, on_key, key) for key, on_key in keys(facts))


def linearizable(facts: Facts) -> bool:
    return has_order(facts, facts.every, union(facts.so, facts.rb), facts.readers)


# --- registers: each read by itself


def regular(facts: Facts) -> bool:
    """Each read has a legal order of the writes of its key and itself that keeps real time."""
    return all(_is_placed(facts, read, key) for read in members(facts.readers) for key, _ in facts.reads[read])


def safe(facts: Facts) -> bool:
    """The same for those reads that overlap no write of their key."""
    return all(
        _is_placed(facts, read, key)
        for read in members(facts.readers)
        for key, _ in facts.reads[read]
        if not _overlapped(facts, read, key)
    )


def _is_placed(facts: Facts, read: int, key: int) -> bool:
    return has_order(facts, facts.writers_of[key] | 1 << read, facts.rb, 1 << read, key)


def _overlapped(facts: Facts, read: int, key: int) -> bool:
    return any(not facts.rb[read] >> w & 1 and not facts.rb[w] >> read & 1 for w in members(facts.others(key, read)))
