"""The rules of docs/reference/check-versioned.md, with a history on each side of each."""

import json
from functools import partial

from shorthand import REFUTED, UNDECIDED, UPHELD, case, slow, verdicts

FIRST = "0 put x: a -> null version=1;"
READ = "1 get x: -> a version=1"

test_conditions = verdicts(
    case("a star needs the key", REFUTED, '0 put x: a if_match="*" -> null version=1; ' + READ),
    case("a star finds the key", UPHELD, f'{FIRST} 0 put x: b if_match="*" -> null version=2; 1 get x: -> b version=2'),
    case("a negative number requires nothing", UPHELD, f"0 put x: a if_match=-1 -> null version=1; {READ}"),
    case("0 needs an absent key", REFUTED, f"{FIRST} 0 put x: b if_match=0 -> null version=2"),
    case("no version but this one", REFUTED, f"{FIRST} 0 put x: b if_none_match=1 -> null version=2"),
    slow(case("no version at all", REFUTED, '0 put x: a -> ; 0 put x: b if_none_match="*" -> ')),
    slow(case("false although the condition holds", REFUTED, f"{FIRST} 0 put x: b if_match=1 -> false; {READ}")),
    case("false because it does not", UPHELD, f"{FIRST} 0 put x: b if_match=2 -> false; {READ}"),
    case(
        "false because the key exists", UPHELD, '0 put x: a -> ; 0 put x: b if_none_match="*" -> false; 1 get x: -> a'
    ),
    slow(case("412 although it holds", REFUTED, f'{FIRST} 0 put x: b if_match=1; 0 fail put x: error="412"; {READ}')),
    case("409 is not checked", UPHELD, f'{FIRST} 0 put x: b if_match=1; 0 fail put x: error="409"; {READ}'),
    case("a delete of no row", REFUTED, f"{FIRST} 0 delete x: if_match=1 -> 0; {READ}"),
    case("a delete of no row, rightly", UPHELD, f"{FIRST} 0 delete x: if_match=2 -> 0; {READ}"),
    case("a delete of a row", UPHELD, f"{FIRST} 0 delete x: if_match=1 -> 1; 1 get x: -> null"),
    case("deletes count", REFUTED, f"{FIRST} 0 put y: b -> null version=2; 0 delete x: -> 0; 0 delete x: -> 1"),
    case("an acknowledgement", UPHELD, f"{FIRST} 0 put x: b if_match=1 -> OK; 1 get x: -> b version=2"),
    case("an unknown result", UNDECIDED, f"{FIRST} 0 put x: b if_match=1 -> maybe; 1 get x: -> b version=2"),
)

STORED = "0 set x: a -> STORED; 0 gets x: -> a cas=7;"

test_memcached = verdicts(
    case("a cas with the token", UPHELD, f"{STORED} 0 cas x: b cas=7 -> STORED; 1 get x: -> b"),
    slow(case("the token is used twice", REFUTED, f"{STORED} 0 cas x: b cas=7 -> STORED; 1 cas x: c cas=7 -> STORED")),
    slow(case("EXISTS for a stale token", UPHELD, f"{STORED} 1 set x: c -> STORED; 0 cas x: b cas=7 -> EXISTS")),
    slow(case("EXISTS for the current token", REFUTED, f"{STORED} 0 cas x: b cas=7 -> EXISTS; 0 gets x: -> a cas=7")),
    case("NOT_FOUND for a present key", REFUTED, f"{STORED} 1 set x: c -> STORED; 0 cas x: b cas=7 -> NOT_FOUND"),
    slow(
        case("NOT_FOUND for a deleted key", UPHELD, f"{STORED} 1 delete x: -> DELETED; 0 cas x: b cas=7 -> NOT_FOUND")
    ),
    case("add of a present key", UPHELD, f"{STORED} 0 add x: b -> NOT_STORED; 0 add y: b -> STORED; 1 get y: -> b"),
    slow(case("add replaces a key", REFUTED, f"{STORED} 0 add x: b -> STORED")),
)

test_previous_values = verdicts(
    case("a swap", UPHELD, "0 swap x: a -> null; 0 swap x: b -> a"),
    slow(case("a swap finds nothing", REFUTED, "0 swap x: a -> null; 0 swap x: b -> null")),
    slow(case("a put", REFUTED, "0 put x: a -> null; 0 put x: b -> a; 0 put x: c -> a")),
    slow(
        case(
            "most results are not written",
            UNDECIDED,
            "0 put x: a -> p; 0 put x: b -> q; 0 put x: c -> a; 1 get x: -> c",
        )
    ),
    case("a remove", REFUTED, "0 put x: a -> null; 0 put x: b -> a; 0 remove x: -> a"),
    case("a remove that only acknowledges", UPHELD, "0 put x: a -> null; 0 put x: b -> a; 0 remove x: -> OK"),
    slow(case("beside a cas", REFUTED, '0 swap x: a -> null; 0 cas x: ["b","c"] -> true')),
)

test_meanings_of_versions = verdicts(
    slow(case("a version falls", REFUTED, "0 put x: a -> null version=2; 0 put x: b -> null version=1")),
    slow(
        case("a tag has no order", UPHELD, "0 put x: a -> null etag=2; 0 put x: b -> null etag=1; 1 get x: -> b etag=1")
    ),
    slow(case("a tag has two values", REFUTED, "0 put x: a -> null etag=t; 0 put x: b -> ; 1 get x: -> b etag=t")),
    case(
        "a tag returns with its value",
        UPHELD,
        "0 put x: a -> null etag=t; 0 put x: a -> null etag=t; 1 get x: -> a etag=t",
    ),
    case(
        "the version of a server",
        UNDECIDED,
        "0 put x: a -> null version=2; 0 put x: b -> null version=1; 0 put x: c -> null version=2; "
        "0 put x: d -> null version=1; 1 get x: -> d version=1",
    ),
    case(
        "without real time",
        UNDECIDED,
        "0 put x: a time=1 -> null version=2 time=2; 1 put x: b time=3 -> null version=1 time=4",
        {"real_time": False},
    ),
)

store = partial(case, model="versioned-kv")
PUTS = '0 put a: 1 -> {"revision":2}; 0 put b: 2 -> {"revision":3}; 0 put c: 3 -> {"revision":4};'


def watch(*revisions, start=2, end=None, **result):
    """Return a response of one stream with the events of `PUTS` that have these revisions."""
    events = [{"type": "put", "key": "abc"[each - 2], "value": each - 1, "revision": each} for each in revisions]
    compact = partial(json.dumps, separators=(",", ":"))
    return f"1 watch a: {compact({'end': end, 'revision': start, 'stream': 1})} -> {compact({'events': events, **result})};"


test_watches = verdicts(
    store("all events", UPHELD, PUTS + watch(2, 3) + watch(4, progress=4)),
    slow(store("a key at the end of the range", REFUTED, PUTS + watch(2, 3, 4, end="c"))),
    slow(store("the keys before the end", UPHELD, PUTS + watch(2, 3, end="c", progress=4))),
    slow(store("an event before the first revision", REFUTED, PUTS + watch(2, 3, start=3))),
    slow(store("an event at the first revision", UPHELD, PUTS + watch(3, 4, start=3))),
    slow(store("an event twice", REFUTED, PUTS + watch(2, 3) + watch(3, 4))),
    slow(store("an earlier event", REFUTED, PUTS + watch(2, 4, 3))),
    slow(store("progress falls", REFUTED, PUTS + watch(2, 3, 4, progress=4) + watch(progress=3))),
    store("progress stays", UPHELD, PUTS + watch(2, 3, 4, progress=4) + watch(progress=4)),
    slow(store("progress passes an event", REFUTED, PUTS + watch(2, progress=3))),
)

LEASED = '0 grant 7 -> {}; 0 put a: {"value":1,"lease":7} -> {"revision":2}; 0 put b: 2 -> {"revision":3};'

test_requests = verdicts(
    store("a range stops before its end", UPHELD, PUTS + '1 range a: {"end":"c"} -> {"count":2}'),
    store("it includes its end", REFUTED, PUTS + '1 range a: {"end":"c"} -> {"count":3}'),
    slow(store("a delete of a range", UPHELD, PUTS + '0 delete a: {"end":"c"} -> {"deleted":2,"revision":5}')),
    store("a read at the compacted revision", UPHELD, PUTS + '0 compact 3 -> {}; 1 get a: {"revision":3} -> 1'),
    store("a read below it", REFUTED, PUTS + '0 compact 3 -> {}; 1 get a: {"revision":2} -> 1'),
    store("a pending compaction", UPHELD, PUTS + '2 compact 3; 1 get a: {"revision":2} -> {"error":"compacted"}'),
    store("a compaction of the future", REFUTED, PUTS + "0 compact 5 -> {}; 1 get a: -> 1"),
    slow(store("a revoke deletes its keys", UPHELD, LEASED + "0 revoke 7 -> {}; 1 get a: -> null; 1 get b: -> 2")),
    store("a revoke leaves a key", REFUTED, LEASED + "0 revoke 7 -> {}; 1 get a: -> 1"),
    slow(store("a lease expires by itself", REFUTED, LEASED + "1 get a: -> null")),
    store(
        "a pending revoke", UPHELD, LEASED + '2 revoke 7; 0 put c: {"value":1,"lease":7} -> {"error":"lease-not-found"}'
    ),
    slow(
        store(
            "a refused delete deletes nothing",
            UPHELD,
            PUTS + '0 delete a: {"if":{"version":2}} -> {"succeeded":false,"deleted":0}',
        )
    ),
    store(
        "one of two conditions fails",
        UPHELD,
        PUTS + '0 put a: {"value":5,"if":[{"version":1},{"key":"b","version":2}]} -> {"succeeded":false,"revision":4}',
    ),
    store(
        "a pending delete has a revision",
        UPHELD,
        PUTS + '2 delete a:; 1 range a: -> {"revision":5,"entries":[{"key":"b"},{"key":"c"}]}',
    ),
    slow(
        store(
            "it has none",
            REFUTED,
            PUTS + '2 delete a:; 1 range a: -> {"revision":4,"entries":[{"key":"b"},{"key":"c"}]}',
        )
    ),
)
