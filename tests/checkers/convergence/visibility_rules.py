"""The requirements of eventual visibility in docs/reference/check-consistency.md, by brute force over recorded calls.

Each function yields the kinds of the anomalies that the calls on one key show. None looks at the state of a replica.
"""

from __future__ import annotations

from collections import Counter
from itertools import combinations, pairwise, permutations

from replicated_store import Membership, Siblings

from upheld import Kind

LOST, APART = "missing-update", "divergent-finals"


class Key:
    """The calls on one key: the updates that did not fail, and the reads that succeeded."""

    def __init__(self, store, key, *, is_initial_known):
        calls = sorted((each for each in store.calls if each.key == key), key=lambda each: each.began)
        self.store = store
        self.is_initial_known = is_initial_known
        self.initial = store.initial if is_initial_known else []
        self.updates = [each for each in calls if each.action != "read" and each.outcome is not Kind.FAIL]
        self.reads = [each for each in calls if each.action == "read" and each.is_ok]
        self.finals = [each for each in self.reads if each.is_final]
        self.late = [each for each in self.updates if each.ended > self.finals[0].began]

    def may_be_initial(self, value):
        return not self.is_initial_known or value in self.initial

    def named(self, *actions):
        return [each for each in self.updates if each.action in actions]

    def sightings(self, value):
        return [each for each in self.reads if value in each.result]

    def is_deleted(self, write, writes, deletes):
        """Return whether one of `deletes` had certainly seen `write`, which is one of the `writes` of its value."""
        value = write.argument
        proofs = [each for each in self.sightings(value) if write is writes[0] and not begun(writes[1:], each)]
        if self.may_be_initial(value):
            proofs = []
        return any(covers(delete, each) for delete in deletes for each in (write, *proofs))

    def is_kept(self, writes, deletes, final, *, is_settled):
        """Return whether one of the `writes` of a value took effect before `final`, and had seen all `deletes`."""
        last = [each for each in writes if all(covers(each, delete) for delete in deletes)]
        if any(each.precedes(final) for each in last):
            return True
        if not writes or last != writes or (deletes and self.may_be_initial(writes[0].argument)):
            return False
        sightings = (each for each in self.sightings(writes[0].argument) if begun(writes, each))
        return any(is_settled or binds(each, final) for each in sightings)

    def excesses(self, writes_of):
        """Yield the anomalies of reads that have a value more often than it had been written."""
        for read in self.reads if self.is_initial_known else ():
            for value, count in Counter(read.result).items():
                allowed = len(begun(writes_of(value), read)) + self.initial.count(value)
                if not allowed:
                    yield "phantom"
                if count > max(allowed, 1):
                    yield "duplicate"


def begun(updates, read):
    return [each for each in updates if not read.precedes(each)]


def binds(read, final):
    """Return whether `final` must reflect what `read` returned, even if updates go on during the final reads."""
    return read.precedes(final) and not read.is_final


def covers(later, earlier):
    return earlier.precedes(later) and earlier.replica == later.replica


def subsets(items):
    return (each for size in range(len(items) + 1) for each in combinations(items, size))


def differ(results):
    return any(one != other for one, other in combinations(results, 2))


def counter_anomalies(key):
    def total(updates):
        return sum(key.initial) + sum(
            -each.argument if each.action == "subtract" else each.argument for each in updates
        )

    def can_return(read, updates):
        return sum(read.result) in map(total, subsets(begun(updates, read)))

    if not all(can_return(read, key.updates) for read in key.reads):
        yield from ("impossible-sum", "phantom")
    if not key.late and differ(sum(each.result) for each in key.finals):
        yield APART
    for final in key.finals:
        certain = [each for each in key.updates if each.precedes(final)]
        optional = [each for each in begun(key.updates, final) if each not in certain]
        witnesses = [each for each in key.reads if not key.late or binds(each, final)]
        if not any(
            total(counted := [*certain, *chosen]) == sum(final.result)
            and all(can_return(each, counted) for each in witnesses)
            for chosen in subsets(optional)
        ):
            yield from (LOST, "phantom")


def register_anomalies(key):
    def writes_of(value):
        return [each for each in key.updates if each.argument == value]

    yield from key.excesses(writes_of)
    if key.initial and not all(each.result for each in key.reads):
        yield "phantom"
    late_values = [[each.argument] for each in key.late]
    finals = [each for each in key.finals if each.result not in late_values]
    if differ(each.result for each in finals):
        yield APART
    for final in finals:
        if any(final.result == [each.argument] for each in key.updates):
            continue
        for value in {each.argument for each in key.updates}:
            if key.is_kept(writes_of(value), [], final, is_settled=[value] not in late_values):
                yield LOST


def set_anomalies(key):
    def updates_of(action, element):
        return [each for each in key.named(action) if each.argument == element]

    yield from key.excesses(lambda element: updates_of("add", element))
    for element in {
        *key.initial,
        *(each.argument for each in key.updates),
        *(x for each in key.reads for x in each.result),
    }:
        adds, removes = updates_of("add", element), updates_of("remove", element)
        is_settled = all(each.argument != element for each in key.late)
        if is_settled and differ(each.result.count(element) for each in key.finals):
            yield APART
        if key.is_initial_known:
            keepers = key.reads if element in key.initial else []
        else:
            keepers = key.finals if any(not begun(adds, each) for each in key.sightings(element)) else []
        if not removes and any(element not in each.result for each in keepers):
            yield "lost-initial"
        for final in key.finals:
            done = [each for each in removes if each.precedes(final)]
            if element not in final.result:
                if key.is_kept(adds, removes, final, is_settled=not {*adds} & {*key.late}):
                    yield LOST
            elif (
                done
                and (adds or key.may_be_initial(element))
                and all(key.is_deleted(each, adds, done) for each in adds)
            ):
                yield LOST


def map_anomalies(key):
    puts, deletes = key.named("put"), key.named("delete")

    def puts_of(value):
        return [each for each in puts if each.argument == value]

    yield from key.excesses(puts_of)
    late_values = {each.argument for each in key.late}
    may_differ = key.late and isinstance(key.store, Siblings | Membership)  # a late update may remove any sibling
    if not may_differ and differ({*x.result} for x in key.finals if late_values.isdisjoint(x.result or [None])):
        yield APART
    has_siblings = any(len({*each.result}) > 1 for each in key.store.calls if each.action == "read" and each.is_ok)
    for final in key.finals:
        done = [each for each in key.updates if each.precedes(final)]
        if key.initial and not final.result and not begun(deletes, final):
            yield LOST
        for put in () if final.result else puts:
            if key.is_kept(puts_of(put.argument), begun(deletes, final), final, is_settled=not key.late):
                yield LOST
        for value in final.result:
            sources = puts_of(value)
            if not sources and key.may_be_initial(value) and done:
                yield LOST
            if sources and all(key.is_deleted(each, sources, {*done} & {*deletes}) for each in sources):
                yield LOST
        for put in {*done} & {*puts} if has_siblings and final.result and not key.late else ():
            if put.argument in final.result or not all(each.precedes(put) for each in deletes):
                continue
            if all(
                puts_of(x) and all(key.is_deleted(each, puts_of(x), [put]) for each in puts_of(x)) for x in final.result
            ):
                yield LOST


def list_anomalies(key):
    inserts = {each.argument["value"]: each for each in key.named("insert")}
    deletes = key.named("delete")
    yield from key.excesses(lambda value: [inserts[value]] if value in inserts else [])
    if key.late:
        return
    if differ(each.result for each in key.finals):
        yield APART
    final = key.finals[0].result
    required = [*key.initial, *(value for value, each in inserts.items() if each.is_ok or key.sightings(value))]

    def may_remove(delete, value):
        if value in inserts and delete.precedes(inserts[value]):
            return False
        return not delete.is_ok or delete.result is None or value in delete.result

    missing = [each for each in required if each not in final]
    slots = [each for each in deletes for _ in range(each.argument["count"])]
    if not any(all(map(may_remove, chosen, missing)) for chosen in permutations(slots, len(missing))):
        yield LOST
    lacking = {*key.initial, *inserts} - {*final}
    for replica in key.store.replicas:
        own = [each for each in deletes if each.is_ok and each.replica == replica]
        if sum(each.argument["count"] for each in own) > len(lacking) and not has_blind_edit(key):
            yield LOST
        if any(value in final for each in own for value in each.result or ()):
            yield LOST
        if any(value in final for value in seen_to_vanish(key, replica)):
            yield LOST
    if (content := replay(key)) is not None and {*content} != {*final}:
        yield LOST


def has_blind_edit(key):
    """Return whether an edit reaches beyond all that was inserted before it. Then any delete may have missed."""
    length = len(key.initial)
    for edit in key.updates:
        if edit.argument["index"] + edit.argument.get("count", 0) > length:
            return True
        length += edit.action == "insert"
    return False


def is_sequential(calls):
    return all(each.is_ok for each in calls) and all(one.precedes(other) for one, other in pairwise(calls))


def seen_to_vanish(key, replica):
    """Yield the elements by which two reads of a replica differ, if it deleted as many between them."""
    calls = sorted(
        (each for each in (*key.updates, *key.reads) if each.replica == replica), key=lambda each: each.began
    )
    expected = {*key.initial}
    deleted = 0
    for call in calls if is_sequential(calls) else ():
        if call.action == "insert":
            expected.add(call.argument["value"])
        elif call.action == "delete":
            deleted += call.argument["count"]
        else:
            if len(expected - {*call.result}) == deleted:
                yield from expected - {*call.result}
            expected = {*call.result}
            deleted = 0


def replay(key):
    """Return the list after all edits, if one replica made them in sequence and its reads bear them out. Else None."""
    editors = {each.replica for each in key.updates}
    own_reads = (each for each in key.reads if each.replica in editors and not each.is_final)
    calls = sorted((*key.updates, *own_reads), key=lambda each: each.began)
    if len(editors) != 1 or not is_sequential(calls):
        return None
    content = list(key.initial)
    for call in calls:
        if call.action == "read":
            if call.result != content:
                return None
            continue
        index = call.argument["index"]
        gone = content[index : index + call.argument.get("count", 0)]
        if index > len(content) or call.result not in (None, gone):
            return None
        content[index : index + len(gone)] = [call.argument["value"]] if call.action == "insert" else []
    return content


def has_lost_overwrite(key):
    """Return whether every value of the final reads was overwritten at each replica that had taken it."""
    writes = key.named("put", "write")
    sources = [[each for each in writes if each.argument == value] for value in key.finals[0].result]
    is_overwritten = (
        own and all(any(later.is_ok and covers(later, each) for later in writes) for each in own) for own in sources
    )
    return bool(sources) and all(is_overwritten)
