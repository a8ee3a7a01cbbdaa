"""Rules that hold for every checker: evidence, gaps, and what a history may omit. See docs/verdicts.md."""

import pytest
from shorthand import REFUTED, UNDECIDED, UPHELD, case, history, slow, verdicts

from upheld.checkers.assess import assess
from upheld.checkers.coverage import count_operations
from upheld.checkers.invariants import Counter
from upheld.checkers.verdict import verdict_name
from upheld.histories.values import freeze
from upheld.specs import objects

WEAK = "session.monotonic-reads"

test_evidence = verdicts(
    slow(case("a read precedes the write", UNDECIDED, "1 read -> null; 0 write 1 -> ", consistency="causal")),
    slow(case("a stale read follows it", UPHELD, "0 write 1 -> ; 1 read -> null", consistency="causal")),
    case("a read overlaps it", UPHELD, "0 write 1; 1 read -> null; 0 ok write"),
    slow(case("an earlier read returns its value", UPHELD, "1 read -> 1; 0 write 1 -> ", consistency="causal")),
    slow(case("a read of another key", UNDECIDED, "0 put x: 1 -> ; 1 get y: -> null", consistency="causal")),
    slow(case("a read that failed", UNDECIDED, "1 read -> null; 0 write 1 -> ; 1 read; 1 fail read")),
    slow(case("a cas does not reflect itself", UNDECIDED, "0 cas [null,1] -> true")),
    case("a cas reflects a write", UPHELD, "0 write 1 -> ; 1 cas [1,2] -> true", consistency="causal"),
    case("an earlier cas expects its value", UPHELD, "1 cas [1,2] -> true; 0 write 1 -> ", consistency="causal"),
)

STALE = "0 write 1 -> ; 0 write 2 -> ; 1 read -> 1"

test_gaps = verdicts(
    slow(case("a gap prevents a pass", UNDECIDED, "0 write 1 ttl=5 -> ; 1 read -> 1")),
    slow(case("unless it is accepted", UPHELD, "0 write 1 ttl=5 -> ; 1 read -> 1", accept=["field:ttl"])),
    slow(case("under its own kind", UNDECIDED, "0 write 1 ttl=5 -> ; 1 read -> 1", accept=["model:ttl"])),
    case("one of two is accepted", UNDECIDED, "0 write 1 ttl=5 -> 77; 1 read -> 1", accept=["ttl"]),
    slow(case("a gap in the request may explain a violation", UNDECIDED, "0 write 1 ttl=5 -> ; 1 read -> null")),
    slow(case("so may one in the response", UNDECIDED, "0 write 1 -> null ttl=5; 1 read -> null")),
    slow(case("unless that is accepted", REFUTED, "0 write 1 ttl=5 -> ; 1 read -> null", accept=["ttl"])),
    slow(case("a gap elsewhere does not", REFUTED, "0 put y: 1 ttl=5 -> ; 0 put x: 1 -> ; 1 get x: -> null")),
    slow(
        case("a pass without evidence cannot be accepted", UNDECIDED, "1 read -> null; 0 write 1 -> ", accept=["all"])
    ),
)

PHANTOM = "0 add 1 -> ; 1 read -> [1,7]"
LOST = "0 enqueue 1 -> ; 0 enqueue 2 -> ; 1 drain -> [2]"

test_omissions = verdicts(
    slow(case("a foreign element", REFUTED, PHANTOM)),
    slow(case("it may be initial", UNDECIDED, PHANTOM, outside="start")),
    slow(case("it may be another client's", UNDECIDED, PHANTOM, outside="anything")),
    case("a lost element is not explained by the start", REFUTED, LOST, outside="start"),
    case("another client may have taken it", UNDECIDED, LOST, outside="anything"),
    case("another client does not explain equal IDs", REFUTED, "0 generate -> 1; 1 generate -> 1", outside="anything"),
    slow(case("a second dequeue", REFUTED, "0 enqueue 1 -> ; 1 dequeue -> 1; 1 dequeue -> 1")),
    slow(
        case(
            "its element may be initial", UNDECIDED, "0 enqueue 1 -> ; 1 dequeue -> 1; 1 dequeue -> 1", outside="start"
        )
    ),
    slow(case("an early dequeue may be initial", UNDECIDED, "1 dequeue -> 1; 0 enqueue 1 -> ", outside="start")),
)

ZERO = "1 read -> 0; 0 write 1 -> ; 1 read -> 1"
BY_KEY = {"initial_by_key": freeze({"x": 5})}

test_initial_state = verdicts(
    slow(case("a register may start at 0", UNDECIDED, ZERO)),
    case("not if the header names the model", REFUTED, ZERO, {"model": "register"}),
    case("not if a system of upheld made the history", REFUTED, ZERO, {"system": "cell"}),
    case("not if it has a seed", REFUTED, ZERO, {"seed": 1}),
    slow(case("not if it starts otherwise", REFUTED, ZERO, {"initial": None})),
    slow(case("0 explains only some reads", REFUTED, f"{ZERO}; 1 read -> 0")),
    case("a deleted key may read as 0", UNDECIDED, "0 put x: 1 -> ; 0 delete x: -> ; 1 get x: -> 0"),
    slow(case("the model has its own start", UPHELD, ZERO, model=objects.Register(0), consistency="causal")),
    slow(case("a counter has its own start", UPHELD, "0 add 1 -> ; 1 read -> 6", model=objects.Counter(5))),
    slow(case("a counter by key", UPHELD, "0 add x: 1 -> ; 1 read x: -> 6", BY_KEY)),
    slow(case("a counter by key, wrong", REFUTED, "0 add x: 1 -> ; 1 read x: -> 1", BY_KEY)),
    slow(
        case(
            "an object may be values by key",
            UNDECIDED,
            "1 get x: -> 5; 0 put x: 6 -> ; 1 get x: -> 6",
            {"initial": freeze({"x": 5})},
        )
    ),
    slow(case("the first read sets the start", UPHELD, "1 read-init -> 5; 1 read -> 5; 0 write 6 -> ; 1 read -> 6")),
    case("unless it is given", REFUTED, "1 read-init -> 5; 0 write 6 -> ; 1 read -> 6", {"initial": 4}),
)

GROWING = "0 add 1 -> ; 1 read -> []; 0 add 2 -> ; 1 read -> [1,2]"
VERSIONED = "0 put x: 1 -> null version=1; 0 put x: 2 -> null version=2; 1 get x: -> 1 version=1"

test_choice_of_checker = verdicts(
    slow(case("a stale read of a set", UNDECIDED, GROWING)),
    slow(case("a time to settle allows it", UPHELD, GROWING, settle_ns=0)),
    case("but no other weaker reading", UNDECIDED, "0 enqueue 1 -> ; 0 enqueue 2 -> ; 1 dequeue -> 2", settle_ns=0),
    slow(
        case(
            "bank totals are not linearizability",
            UNDECIDED,
            '0 transfer ["a","b",2] -> ; 1 read -> {"a":3,"b":2}; 1 read -> {"a":3,"b":2}',
            consistency="linearizable",
        )
    ),
    slow(
        case(
            "nor are they causal consistency",
            UNDECIDED,
            '0 transfer ["a","b",2] -> ; 1 read -> {"a":3,"b":2}; 1 read -> {"a":3,"b":2}',
            consistency="causal",
        )
    ),
    slow(case("a stale version is not linearizable", REFUTED, VERSIONED)),
    case("which does not refute a weaker model", UNDECIDED, VERSIONED, consistency=WEAK),
    case("nor a variant", UNDECIDED, VERSIONED, condition="set"),
    slow(case("a cache is no register", UPHELD, "0 set x: 1 -> ; 1 get x: -> 1; 1 get x: -> null", model="lossy-map")),
    slow(case("one of two models is refuted", REFUTED, STALE, consistency="causal,linearizable")),
    slow(case("one of two models is undecided", UNDECIDED, STALE, consistency="eventual,causal")),
    slow(
        case(
            "convergence is refuted beside a pass",
            REFUTED,
            "0 add 1 -> ; 1 final-read -> []",
            consistency="causal,eventual",
        )
    ),
)


def timed(*steps):
    """Return operations, each given as a process, a request, a start and an end in milliseconds, and a result."""
    events = []
    for process, request, began, ended, result in steps:
        events.append((began, f"{process} invoke {request} time={began * 10**6}"))
        events.append((ended, f"{process} ok {request.split()[0]} {result} time={ended * 10**6}"))
    return ";".join(line for _, line in sorted(events, key=lambda each: each[0]))


COARSE = {"order": "time", "resolution_ns": 10 * 10**6}
WRITE = (0, "write 1", 100, 110, "null")

test_coarse_times = verdicts(
    slow(case("a read follows a write", UPHELD, timed(WRITE, (1, "read", 200, 210, 1)), COARSE)),
    slow(case("it misses the write", REFUTED, timed(WRITE, (1, "read", 200, 210, "null")), COARSE)),
    slow(case("a read is within the resolution", UNDECIDED, timed(WRITE, (1, "read", 111, 120, "null")), COARSE)),
    case("the times are exact", REFUTED, timed(WRITE, (1, "read", 111, 120, "null")), COARSE, accept=["coarse-times"]),
    case(
        "only a write follows", UNDECIDED, timed(WRITE, (1, "read", 111, 120, 1), (0, "write 2", 200, 210, 2)), COARSE
    ),
    case(
        "the read follows only a read",
        UNDECIDED,
        timed((1, "read", 0, 10, "null"), WRITE, (1, "read", 111, 120, 1)),
        COARSE,
    ),
    case(
        "it follows the first write",
        UPHELD,
        timed(WRITE, (0, "write 2", 190, 199, "null"), (1, "read", 200, 210, 2)),
        COARSE,
    ),
    case("a lone client has its own order", UPHELD, timed(WRITE, (0, "read", 111, 120, 1)), COARSE),
    case("it is not alone", UNDECIDED, timed(WRITE, (0, "read", 111, 120, 1), (1, "read", 111, 120, 1)), COARSE),
    case(
        "accepting all does not make them exact",
        UPHELD,
        timed(WRITE, (1, "read", 111, 120, "null"), (1, "read", 200, 210, 1)),
        COARSE,
        accept=["all"],
    ),
)


@pytest.mark.parametrize(
    ("began", "accept", "expected"),
    [
        pytest.param(2500, [], UNDECIDED, id="the logger's delay may explain it"),
        pytest.param(2500, ["logger-times"], REFUTED, id="the times are exact"),
        pytest.param(4000, [], REFUTED, id="more than a second later"),
    ],
)
def test_a_violation_must_survive_the_delay_of_a_logger(began, accept, expected):
    steps = timed((1, "read", 0, 10, 0), (0, "add 1", 2000, 2010, "null"), (1, "read", began, began + 10, 0))
    recorded = history(steps, order="time", logger_time="ts")
    assert verdict_name(assess(recorded, accept=accept).verdict) == expected
    assert verdict_name(Counter().check(recorded, accept=accept)) == expected


def test_operations_are_counted_by_outcome():
    counts = count_operations(history("0 add 1 -> ; 0 add 2; 0 fail add; 0 add 3; 0 info add; 1 add 4; 2 read -> []"))
    assert {action: (each.ok, each.fail, each.info) for action, each in counts.items()} == {
        "add": (1, 1, 2),
        "read": (1, 0, 0),
    }
