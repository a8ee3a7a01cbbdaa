"""The styles that withhold writes, which would hide a stale or damaged replica. They need `Variant.is_read`."""

from __future__ import annotations

from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from ..faults.after_restart import AFTER_EVERY_RESTART, AFTER_RESTART
from ..faults.links import replay_to
from ..plan import LEADER, Fault, PlannedOperation
from .after_restart import add_restart_with_old_messages
from .draft import Draft
from .readers import add_readers
from .schedules import dense

ELECTION_UNITS: Final = 6
"""The time that nodes get to choose a leader. A store's longest timeout is three units."""
DRAIN_UNITS: Final = 9
"""The default client timeout, after which the requests that faults have held up are over."""
REST_UNITS: Final = 5
ISOLATION_UNITS: Final = (15, 30)
READ_UNITS: Final = 2
"""The time between two reads at the isolated node."""
READS_PER_REPLAY: Final = 3
WRITES_BEFORE_REST: Final = 2


def long_isolation(draft: Draft) -> None:
    """Cut one node off from all but some readers, for long enough that the others replace it and take new writes.

    A deposed leader that got a write would wait for it in vain, and that often blocks its reads or makes it step down.
    So the workload's clients stay with the other nodes, and pause before the partition.

    The node gets its old messages again while some reads wait. At the end, the others often restart and get theirs.
    """
    unit_ns, victim = draft.unit_ns, draft.draw_victim()
    cut_ns = draft.begin_ns + (ELECTION_UNITS + 1) * unit_ns
    pause_ns, old_heal_ns = cut_ns - unit_ns, draft.heal_ns
    length_ns = draft.duration_ns(*ISOLATION_UNITS)
    draft.end_faults(pause_ns)
    for operation in draft.move_heal(cut_ns + length_ns, removing_from_ns=pause_ns):
        offset_ns = (operation.at_ns - pause_ns) * length_ns // (old_heal_ns - pause_ns)
        draft.operations.append(replace(operation, at_ns=cut_ns + offset_ns))
    draft.operations.sort(key=attrgetter("at_ns"))
    others = [node for node in draft.nodes if node != victim]
    draft.faults.append(Fault(fault="partition", at_ns=cut_ns, sides=((*others, *draft.clients), (victim,))))
    candidates = draft.nodes if victim == LEADER else (victim,)  # from now on, "leader" may mean the successor
    reads_ns = range(cut_ns + unit_ns, draft.heal_ns, READ_UNITS * unit_ns)
    for node in candidates:
        add_readers(draft, node, reads_ns)
    if draft.may_replay:
        replay = replace(replay_to(victim, draft.rng, since_ns=draft.heal_ns), nodes=candidates)
        for read_ns in reads_ns[READS_PER_REPLAY:-1:READS_PER_REPLAY]:
            draft.faults.append(replace(replay, at_ns=read_ns + unit_ns // 2))
        add_restart_with_old_messages(draft, draft.heal_ns - unit_ns, spared=victim, has_readers=False)


def last_restart(draft: Draft) -> None:
    """End the faults early. After a rest, restart a node and make at most one write, in either order.

    No request follows until the final reads. The rest matters too: messages about earlier writes would remind the
    node of what it forgot. The same key is written just before the rest, so that it has the highest version, and a
    counter that fell is behind it.
    """
    rng, unit_ns = draft.rng, draft.unit_ns
    calm_ns = (draft.begin_ns + 3 * draft.heal_ns) // 4
    dense(draft)
    if not draft.crashable:
        return
    draft.end_faults(calm_ns)
    node = rng.choice(draft.crashable)
    writes = _take_writes(draft, node)
    rest_ns = calm_ns + DRAIN_UNITS * unit_ns
    first_ns = rest_ns + REST_UNITS * unit_ns
    if rng.happens(1, 3):
        write_ns, restart_ns = first_ns, first_ns + draft.duration_ns(0.5, 2)
    else:
        restart_ns, write_ns = first_ns, first_ns + rng.choice((1, unit_ns // 4, unit_ns, ELECTION_UNITS * unit_ns))
    draft.move_heal(max(write_ns, restart_ns) + 2 * unit_ns, removing_from_ns=calm_ns)
    draft.operations += [replace(each, at_ns=rest_ns) for each in writes[:-1]]
    if writes and rng.happens(7, 8):
        draft.operations.append(replace(writes[-1], at_ns=write_ns))
    # Only this node then knows of the write, but a store that needs a quorum cannot acknowledge it.
    if "partition" in draft.kinds and rng.happens(1, 2):
        draft.faults.append(Fault(fault="partition", at_ns=first_ns, sides=((node,),)))
    restarted = tuple(draft.crashable) if rng.happens(1, 3) else (node,)
    draft.faults.append(Fault(fault="crash", at_ns=restart_ns, undo_after_ns=0, nodes=restarted))
    if AFTER_RESTART in draft.kinds:
        draft.faults.append(AFTER_EVERY_RESTART)
        # Old messages expose some damage, and repair other damage.
        if draft.may_replay and rng.happens(1, 3):
            draft.faults.append(replace(replay_to(node, rng, since_ns=restart_ns), at_ns=restart_ns + 1))


def _take_writes(draft: Draft, node: str) -> list[PlannedOperation]:
    """Remove the last writes of the fault phase, and return them as writes of one key by a new client of the node."""
    assert draft.is_read is not None
    writes = [each for each in draft.operations if each.at_ns < draft.heal_ns and not draft.is_read(each)]
    taken = sorted(writes, key=attrgetter("at_ns"))[-WRITES_BEFORE_REST - 1 :]
    client = 1 + max((each.client for each in draft.operations), default=0)
    for write in taken:
        draft.operations.remove(write)
    return [replace(each, client=client, node=node, key=taken[0].key) for each in taken]
