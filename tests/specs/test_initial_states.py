"""Built-in models start from the state that they are given, which takes precedence over that of the header."""

from shorthand import REFUTED, UPHELD, case, slow, verdicts

from upheld.specs import objects

FROM_ONE = {"initial": (1,)}
TWO_ACQUIRES = "0 acquire -> true; 1 acquire -> true"
THREE = "0 enqueue 1 -> ; 0 enqueue 2 -> ; 0 enqueue 3 -> ;"

test_header = verdicts(
    slow(case("a queue", UPHELD, "0 enqueue 2 -> ; 1 dequeue -> 1", FROM_ONE, model="queue")),
    case("a queue skips its start", REFUTED, "0 enqueue 2 -> ; 1 dequeue -> 2", FROM_ONE, model="queue"),
    slow(case("a bag", UPHELD, "0 enqueue 2 -> ; 1 dequeue -> 2; 1 dequeue -> 1", FROM_ONE, model="bag")),
    case("a bag is not empty", REFUTED, "1 dequeue -> null; 0 enqueue 2 -> ", FROM_ONE, model="bag"),
    case("a list with lengths", UPHELD, "0 RPUSH a -> 2; 0 RPUSH b -> 3; 1 LPOP -> 1", FROM_ONE),
    slow(case("a log", UPHELD, "0 append a -> 1; 1 read 0 -> 1", FROM_ONE, model="log")),
    case("a log ignores its start", REFUTED, "0 append a -> 0; 1 read 0 -> a", FROM_ONE, model="log"),
    case("a held lock", REFUTED, "1 acquire -> true", {"initial": 0}, model="owned-mutex"),
    slow(
        case(
            "its holder releases it",
            UPHELD,
            "1 acquire -> false; 0 release -> true; 1 acquire -> true",
            {"initial": 0},
            model="owned-mutex",
        )
    ),
    slow(case("two permits", UPHELD, f"{TWO_ACQUIRES}; 2 acquire -> false", {"initial": 2}, model="semaphore")),
    case("one permit", REFUTED, TWO_ACQUIRES, {"initial": 1}, model="semaphore"),
    slow(
        case("the second of a relaxed queue", UPHELD, f"{THREE} 1 dequeue -> 2", {"initial": 2}, model="relaxed-queue")
    ),
    case("its third", REFUTED, f"{THREE} 1 dequeue -> 3", {"initial": 2}, model="relaxed-queue"),
)

test_precedence = verdicts(
    case("queue", UPHELD, "0 enqueue 2 -> ; 1 dequeue -> 5", FROM_ONE, model=objects.Queue((5,))),
    case("log", UPHELD, "0 append a -> 2; 1 read 0 -> 5", FROM_ONE, model=objects.Log((5, 6))),
    case("semaphore", REFUTED, TWO_ACQUIRES, {"initial": 2}, model=objects.Semaphore(1)),
    case("relaxed queue", REFUTED, f"{THREE} 1 dequeue -> 3", {"initial": 3}, model=objects.RelaxedQueue(2)),
    case(
        "bounded queue",
        REFUTED,
        "0 enqueue 1 -> true; 0 enqueue 2 -> true",
        {"initial": 2},
        model=objects.BoundedQueue(1),
    ),
    case("cache", REFUTED, "0 put x: 1 -> ; 0 put y: 2 -> ; 1 get x: -> 1", {"initial": 2}, model=objects.LruCache(1)),
)

NULL_IS_UNKNOWN = {"nil_read": "unknown"}
WRITES = '0 txn [["w","x",1],["w","y",2]] -> [["w","x",1],["w","y",2]]; 1 txn [["r","x",null],["r","y",null]]'

test_unknown_reads = verdicts(
    case(
        "one step is unknown",
        UPHELD,
        f'{WRITES} -> [["r","x",null],["r","y",2]]',
        NULL_IS_UNKNOWN,
        model="multi-register",
    ),
    case(
        "the other is wrong",
        REFUTED,
        f'{WRITES} -> [["r","x",null],["r","y",1]]',
        NULL_IS_UNKNOWN,
        model="multi-register",
    ),
)
