"""How the claims about the catalog read their evidence: products as registers, and when replicas are behind."""

from __future__ import annotations

import pytest
from trace_tables import MS, outcome, trace

from upheld.claims.replication.registers import PRICE, STOCK, check_bounded_staleness, check_regular_reads, registers
from upheld.claims.replication.risks import behind_primary_at_heal, lagging_states
from upheld.histories.evidence import Evidence
from upheld.histories.history import Header, History
from upheld.histories.notation import parse
from upheld.histories.trace import Trace
from upheld.histories.values import Map


def shop(text: str) -> History:
    """Events of one session, between semicolons, a millisecond apart."""
    lines = enumerate(filter(None, map(str.strip, text.split(";"))))
    header = Header(extra=Map({"settings": Map({"max_staleness_ns": 10 * MS})}))
    return parse("\n".join(f"0 {line} time={at * MS}" for at, line in lines), header=header)


ADD = 'invoke add p: ["Mouse",900,1]; ok add p: null;'
UPDATE = "invoke update p: [null,null,2]; ok update p: null;"


@pytest.mark.parametrize(
    ("text", "field", "expected"),
    [
        (ADD, PRICE, "invoke put p: 900; ok put p:"),
        (ADD + UPDATE, PRICE, "invoke put p: 900; ok put p:"),
        (ADD + UPDATE, STOCK, "invoke put p: 1; ok put p:; invoke put p: 2; ok put p:"),
        ('invoke update p: [null,null,2]; ok update p: "not found"', STOCK, ""),
        ('invoke get p: 5; ok get p: ["Mouse",900,1]', STOCK, "invoke get p:; ok get p: 1"),
        ("invoke get p:; ok get p: null", STOCK, "invoke get p:; ok get p: null"),
        (ADD + "invoke remove p:; ok remove p: null", PRICE, ""),
        ("invoke search mouse:; ok search mouse: []", PRICE, ""),
    ],
)
def test_a_field_of_each_product_is_a_register(text: str, field: int, expected: str) -> None:
    found = [(event.kind, event.action, event.key, event.value) for event in registers(shop(text), field)]
    assert found == [(event.kind, event.action, event.key, event.value) for event in shop(expected)]


LATER = "invoke add q: ['x',7,7]; ok add q: null;".replace("'", '"')


@pytest.mark.parametrize(
    ("text", "any_write", "recent"),
    [
        (ADD + 'invoke get p: 1; ok get p: ["Mouse",900,1]', "upheld", "upheld"),
        (ADD + "invoke get p: 1; ok get p: null", "stale-read", "overwritten-initial-read"),
        (ADD + f"invoke get p: {10 * MS}; ok get p: null", "stale-read", "undecided"),
        (ADD + 6 * LATER + "invoke get p: 1; ok get p: null", "stale-read", "overwritten-initial-read"),
        (ADD + 6 * LATER + "invoke get p:; ok get p: null", "stale-read", "undecided"),
    ],
)
def test_a_read_reflects_every_write_or_every_one_that_is_old_enough(text: str, any_write: str, recent: str) -> None:
    evidence = Evidence(shop(text), Trace())
    assert (outcome(check_regular_reads(evidence)), outcome(check_bounded_staleness(evidence))) == (any_write, recent)


BEGIN = "n1 leads 1; n1 state 0 {}; n2 state 0 {}; n1 state 1 {};"


@pytest.mark.parametrize(
    ("notes", "late", "behind"),
    [
        (BEGIN + "n2 state 1 {}", 0, 0),
        (BEGIN, 0, 1),
        (BEGIN + "n1 state 2 {}; n2 state 1 {}; n2 state 2 {}", 1, 0),
        (BEGIN + "n2 state 1 {}; n2 crash fault", 0, 1),
        (BEGIN + "@200 n2 state 1 {}", 0, 1),
    ],
)
def test_a_replica_is_late_or_behind_when_the_primary_is_further(notes: str, late: int, behind: int) -> None:
    evidence = Evidence(parse(f"phases info heal time={100 * MS}"), trace(notes))
    assert (lagging_states(evidence), behind_primary_at_heal(evidence)) == (late, behind)
