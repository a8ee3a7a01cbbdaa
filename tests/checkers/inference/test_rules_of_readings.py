"""The rules of "Wrapped values" and "Guessed models" in docs/reference/check-inference.md, from both sides."""

from shorthand import REFUTED, UNDECIDED, UPHELD, case, slow, verdicts

from upheld.histories.values import freeze

WEAKER = ["weaker-reading"]

test_keys_in_arguments = verdicts(
    slow(case("pairs", UPHELD, '0 put ["x",5] -> ; 0 put ["y",6] -> ; 1 get ["x"] -> 5')),
    slow(case("a pair with null", REFUTED, '0 put ["x",5] -> ; 0 put ["y",6] -> ; 1 get ["x",null] -> 6')),
    case("a field named like the key", UPHELD, '0 put {"x":5} -> ; 1 get x -> 5'),
    case("a field named like no key", UNDECIDED, '0 put {"y":5} -> ; 1 get x -> 5'),
    slow(case("a cas in a field", REFUTED, '0 put {"x":5} -> ; 0 cas {"x":{"old":6,"new":7}} -> true; 1 get x -> 7')),
    case("a cas of a key and a pair", UPHELD, '0 cas ["x",[null,5]] -> true; 1 get x -> 5'),
    slow(case("a cas with a value field", UPHELD, '0 cas {"key":"x","value":[null,5]} -> true; 1 get x -> 5')),
    case("a cas with a further field", UNDECIDED, '0 cas {"key":"x","old":null,"new":5,"ttl":1} -> true; 1 get x -> 5'),
    slow(case("a put without a key", UNDECIDED, "0 put 5 -> ; 1 get x -> 5")),
    slow(case("a read of two keys", UNDECIDED, '0 put ["x",5] -> ; 1 get ["x","y"] -> 5')),
    slow(case("a read with a further field", UNDECIDED, '0 put ["x",5] -> ; 1 get {"key":"x","at":3} -> 5')),
    case(
        "a delete with a further key",
        UNDECIDED,
        '0 put ["x",5] -> ; 0 delete {"key":"x","value":5,"end":"z"} -> ; 1 get x -> null',
    ),
    slow(case("a key of true", UNDECIDED, "0 put [true,5] -> ; 1 get true -> 5")),
    slow(case("reads repeat their results", REFUTED, "0 write 5 -> ; 0 write 6 -> ; 1 read 5 -> 5")),
    case("a key equals its value", UPHELD, "0 put [5,5] -> ; 0 put [6,6] -> ; 1 get 5 -> 5"),
    slow(case("only the reads have key fields", UPHELD, '0 put ["x",5] -> ; 1 get x: -> 5')),
    slow(case("a pair of no key that is read", UPHELD, '0 put x: 5 -> ; 0 put ["y",6] -> ; 1 get x: -> 5')),
    case("an empty request", UPHELD, '0 write 5 -> ; 1 read {"type":"read"} -> 5; 1 read [] -> 5'),
)

test_values_in_completions = verdicts(
    slow(case("taken", UPHELD, "0 write -> 5; 1 read -> 5")),
    slow(case("overwritten", REFUTED, "0 write -> 5; 0 write -> 6; 1 read -> 5")),
    slow(case("one is pending", UNDECIDED, "0 write -> 5; 2 write; 2 info write; 1 read -> 6")),
    case("one has failed", REFUTED, "0 write -> 5; 2 write; 2 fail write; 1 read -> 5; 1 read -> null"),
    slow(case("of a set", UPHELD, "0 add -> 5; 1 read -> [5]")),
    slow(case("not of a counter", UNDECIDED, "0 add -> 5; 0 add -> 7; 1 read -> 2")),
    case("a word of success among them", UPHELD, "0 write -> 5; 0 write -> ok; 1 read -> ok"),
    case("a pair that starts with the key", UPHELD, '0 put x: -> ["x",5]; 1 get x: -> ["x",5]'),
)

test_wrapped_values = verdicts(
    slow(case("a read of an object", REFUTED, '0 write 5 -> ; 0 write 6 -> ; 1 read -> {"value":5}')),
    slow(case("a read of a row", UPHELD, '1 read -> []; 0 write 5 -> ; 1 read -> [{"value":5}]', model="register")),
    slow(case("a read of no row", REFUTED, '0 write 5 -> ; 1 read -> [{"value":5}]; 1 read -> []', model="register")),
    slow(case("a read of two rows", UNDECIDED, '0 put x: 5 -> ; 1 get x: -> [{"value":5},{"value":6}]')),
    slow(case("a read of the key and the value", UPHELD, '0 put x: 5 -> ; 1 get x: -> ["x",5]')),
    slow(case("a read of another key and the value", UNDECIDED, '0 put x: 5 -> ; 1 get x: -> ["y",5]')),
    case("a read of the key and two values", UNDECIDED, '0 put x: 5 -> ; 1 get x: -> ["x",5,6]'),
    slow(case("a read of a field named like the key", UPHELD, '0 put x: 5 -> ; 1 get x: -> {"x":5}')),
    slow(case("a read of two such fields", UNDECIDED, '0 put x: 5 -> ; 1 get x: -> {"x":5,"y":6}')),
    slow(case("mixed forms", UPHELD, '0 write 5 -> ; 1 read -> 5; 1 read -> {"value":5}')),
    slow(case("mixed forms, named", UNDECIDED, '0 write 5 -> ; 1 read -> 5; 1 read -> {"value":5}', model="register")),
    slow(case("an empty object, named", UNDECIDED, "0 write 5 -> ; 1 read -> 5; 1 read -> {}", model="register")),
    case("an empty array, named", UNDECIDED, "0 write 5 -> ; 1 read -> 5; 1 read -> []", model="register"),
    case("an error, named", UNDECIDED, '0 write 5 -> ; 1 read -> 5; 1 read -> {"error":"busy"}', model="register"),
    slow(
        case("a null field, named", UNDECIDED, '0 write 5 -> ; 1 read -> 5; 1 read -> {"value":null}', model="register")
    ),
    case("a value in an array, named", UNDECIDED, "0 write 5 -> ; 1 read -> 5; 1 read -> [7,5]", model="register"),
    slow(case("a foreign object, named", REFUTED, '0 write 5 -> ; 1 read -> 5; 1 read -> {"a":7}', model="register")),
    case(
        "an unclear object, named",
        UNDECIDED,
        '0 write 5 -> ; 1 read -> {"value":5}; 1 read -> {"a":7}',
        model="register",
    ),
    slow(case("a write of an object", UPHELD, '0 write {"value":5} -> ; 1 read -> 5')),
    slow(case("a write of an array", UPHELD, "0 write [5] -> ; 1 read -> 5", model="register")),
    slow(case("objects are the values", UPHELD, '0 write {"value":5} -> ; 1 read -> {"value":5}')),
    slow(case("arrays are the values", REFUTED, "0 write [5] -> ; 0 write [6] -> ; 1 read -> [5]")),
    slow(case("an array of two values", UNDECIDED, "0 write [5,6] -> ; 1 read -> 5")),
    case("a write in two forms, named", UNDECIDED, "0 write [5] -> ; 1 read -> [5]; 1 read -> 5", model="register"),
    slow(case("a foreign value, named", REFUTED, "0 write [5] -> ; 1 read -> [5]; 1 read -> 7", model="register")),
    case("a cas compares the content", UPHELD, "0 write [5] -> ; 0 cas [5,6] -> true", model="cas-register"),
    slow(case("a cas compares the wrapper", UPHELD, "0 write [5] -> ; 0 cas [[5],[6]] -> true", model="cas-register")),
    slow(case("a wrapped set", REFUTED, '0 add 5 -> ; 0 add 6 -> ; 1 read -> {"values":[5]}')),
    slow(case("a key and its set", UPHELD, '0 add x: 5 -> ; 1 read x: -> ["x",[5]]')),
    slow(case("a set that contains its key", UPHELD, '0 add x: x -> ; 0 add x: 5 -> ; 1 read x: -> ["x",5]')),
    case(
        "a set that contains its key and an array",
        UPHELD,
        '0 add x: x -> ; 0 add x: [5,6] -> ; 1 read x: -> ["x",[5,6]]',
    ),
    slow(case("a named set with a foreign element", REFUTED, '0 add x: 5 -> ; 1 read x: -> ["x",5]', model="set")),
)

test_words_for_absence = verdicts(
    slow(case("nil is absent", UPHELD, '1 read -> "NIL"; 0 write a -> ; 1 read -> a')),
    case("the longest word", UPHELD, '1 read -> "not found"; 0 write a -> ; 1 read -> a'),
    slow(case("another word is not", REFUTED, '1 read -> "gone"; 0 write a -> ; 1 read -> a')),
    slow(case("nil with the model named", REFUTED, '1 read -> "nil"; 0 write a -> ; 1 read -> a', model="register")),
    slow(case("nil is written", REFUTED, '1 read -> "nil"; 0 write "nil" -> ; 1 read -> "nil"')),
    slow(case("nil is initial", UPHELD, '1 read -> "nil"; 0 write a -> ; 1 read -> a', {"initial": "nil"})),
    slow(case("nil is swapped in", UPHELD, '0 cas [null,"nil"] -> true; 1 read -> "nil"')),
    slow(case("nil is appended", UPHELD, '0 append x: ni -> ; 0 append x: l -> ; 1 get x: -> "nil"')),
    case("empty text is initial", UPHELD, '1 read -> ""; 0 write a -> ; 1 read -> a'),
    slow(case("empty text beside null", REFUTED, '1 read -> ""; 1 read -> null; 0 write a -> ; 1 read -> a')),
    slow(case("empty text, named", REFUTED, '1 read -> ""; 0 write a -> ; 1 read -> a', model="register")),
    case("empty text beside an initial value", REFUTED, '1 read -> ""; 0 write a -> ; 1 read -> a', {"initial": "b"}),
    case("empty text is also written", UPHELD, '1 read -> ""; 0 write "" -> ; 0 write a -> ; 1 read -> a'),
    case("written empty text is not absent", UPHELD, '0 cas [null,""] -> true; 1 read -> ""'),
    slow(case("empty text in a queue", REFUTED, '0 enqueue a -> ; 1 dequeue -> a; 1 dequeue -> ""')),
)

test_runs_without_writes = verdicts(
    slow(case("a read of 0", UNDECIDED, "0 read -> 0", model="register")),
    slow(case("a read of 7", REFUTED, "0 read -> 7", model="register")),
    case("a read of false", REFUTED, "0 read -> false", model="register"),
    case("reads of 0 and 7", REFUTED, "0 read -> 0; 0 read -> 7", model="register"),
    case("a read of 0 and a write", REFUTED, "0 read -> 0; 0 write 7 -> ", model="register"),
    slow(case("a transaction reads 7", REFUTED, '0 txn [["r","x",null]] -> [["r","x",7]]', model="multi-register")),
    case(
        "a transaction writes 0",
        REFUTED,
        '0 txn [["w","x",0]] -> [["w","x",0]]; 0 txn [["r","x",null]] -> [["r","x",null]]',
        model="multi-register",
    ),
)

TWO = "0 enqueue 1 -> ; 0 enqueue 2 -> ;"

test_queues = verdicts(
    slow(case("put and get in order", UNDECIDED, "0 put 1 -> ; 0 put 2 -> ; 1 get -> 1; 1 get -> 2")),
    case("put and get as in a store", UPHELD, "0 put 1 -> ; 1 get -> 1; 0 put 2 -> ; 1 get -> 2"),
    case("put and get as in neither", REFUTED, "0 put 1 -> ; 0 put 2 -> ; 1 get -> 2; 1 get -> 1"),
    slow(case("put and get of one element", REFUTED, "0 put 1 -> ; 0 put 2 -> ; 1 get -> 1")),
    slow(case("put and get with keys", REFUTED, "0 put x: 1 -> ; 0 put x: 2 -> ; 1 get x: -> 1; 1 get x: -> 2")),
    case("put and get, named", REFUTED, "0 put 1 -> ; 0 put 2 -> ; 1 get -> 1; 1 get -> 2", model="kv"),
    case("opposite ends", REFUTED, "0 push 1 -> ; 0 push 2 -> ; 1 shift -> 2"),
    slow(case("no ends", UNDECIDED, "0 offer 1 -> ; 0 offer 2 -> ; 1 poll -> 2")),
    slow(case("an element is lost", UNDECIDED, f"{TWO} 1 dequeue -> 1; 1 dequeue -> null", accept=WEAKER)),
    slow(case("an element is late", UPHELD, f"{TWO} 1 dequeue -> null; 1 dequeue -> 1; 1 dequeue -> 2", accept=WEAKER)),
    slow(
        case(
            "a pending dequeue may have it",
            UPHELD,
            f"{TWO} 1 dequeue -> 1; 1 dequeue -> null; 2 dequeue",
            accept=WEAKER,
        )
    ),
    slow(
        case(
            "a pending enqueue has not",
            UNDECIDED,
            f"{TWO} 2 enqueue 3; 1 dequeue -> 1; 1 dequeue -> null",
            accept=WEAKER,
        )
    ),
    slow(case("it came after the empty dequeue", UPHELD, f"1 dequeue -> null; {TWO} 1 dequeue -> 2", accept=WEAKER)),
    slow(
        case("the last empty dequeue counts", UNDECIDED, f"1 dequeue -> null; {TWO} 1 dequeue -> null", accept=WEAKER)
    ),
    slow(case("a failure may mean empty", UNDECIDED, f"{TWO} 1 dequeue -> 1; 1 dequeue; 1 fail dequeue")),
    slow(case("a timeout does not", UPHELD, f"{TWO} 1 dequeue -> 1; 1 dequeue; 1 info dequeue")),
    slow(case("a failed enqueue does not", UPHELD, f"{TWO} 1 dequeue -> 1; 1 enqueue 3; 1 fail enqueue")),
    case("a peek beside a drain", UNDECIDED, f"{TWO} 1 peek -> 1; 1 drain -> [1,2]"),
    case("a drain is linearizable", UPHELD, f"{TWO} 1 drain -> [1,2]; 1 drain -> []", consistency="linearizable"),
    slow(
        case(
            "unless it left an element", UNDECIDED, f"{TWO} 1 drain -> [1]; 1 dequeue -> 2", consistency="linearizable"
        )
    ),
    slow(
        case(
            "a dequeue before it leaves none",
            UPHELD,
            f"{TWO} 1 dequeue -> 1; 1 drain -> [2]",
            consistency="linearizable",
        )
    ),
    slow(
        case(
            "or a dequeue found nothing",
            UNDECIDED,
            f"{TWO} 1 dequeue -> null; 1 drain -> [1,2]",
            consistency="linearizable",
        )
    ),
)

FIRST = '1 read -> {"a":5,"b":0};'
TRANSFER = '0 transfer ["a","b",2]'
MOVED, UNMOVED = '1 read -> {"a":3,"b":2}', '1 read -> {"a":5,"b":0}'

test_lost_transfers = verdicts(
    slow(case("it is shown", UPHELD, f"{FIRST} {TRANSFER} -> ; {MOVED}")),
    slow(case("it is lost", UNDECIDED, f"{FIRST} {TRANSFER} -> ; {UNMOVED}", accept=WEAKER)),
    slow(case("it is late", UPHELD, f"{FIRST} {TRANSFER} -> ; {UNMOVED}; {MOVED}", accept=WEAKER)),
    slow(case("it is applied twice", UNDECIDED, f'{FIRST} {TRANSFER} -> ; 1 read -> {{"a":1,"b":4}}', accept=WEAKER)),
    slow(case("it is lost before the first read", UPHELD, f"{TRANSFER} -> ; {FIRST} {UNMOVED}")),
    slow(case("the first read is stale", UPHELD, f"{TRANSFER} -> ; {FIRST} {MOVED}")),
    slow(case("the last read goes back", UNDECIDED, f"{TRANSFER} -> ; {MOVED}; {UNMOVED}")),
    case("the reads overlap", UPHELD, f'{TRANSFER}; 2 read; {UNMOVED}; 2 ok read {{"a":3,"b":2}}'),
    slow(case("a later one is not shown", UNDECIDED, f'0 transfer ["a","b",1] -> ; {FIRST} {MOVED}; {TRANSFER} -> ')),
    slow(
        case(
            "a refused one is not shown", UNDECIDED, f'0 transfer ["a","b",1] -> ; {FIRST} {TRANSFER} -> false; {MOVED}'
        )
    ),
    slow(
        case(
            "a failed one is not shown",
            UNDECIDED,
            f'0 transfer ["a","b",1] -> ; {FIRST} {TRANSFER}; 0 fail transfer; {MOVED}',
        )
    ),
    slow(case("a pending one may be lost", UPHELD, f'2 transfer ["a","b",1] -> ; {FIRST} {TRANSFER}; {UNMOVED}')),
    case("a failed one precedes the first read", UNDECIDED, f"{TRANSFER}; 0 fail transfer; {FIRST} {MOVED}"),
    slow(case("known balances", REFUTED, f"{TRANSFER} -> ; {UNMOVED}", {"initial": freeze({"a": 5, "b": 0})})),
    slow(case("Jepsen's checker", UPHELD, f"{FIRST} {TRANSFER} -> ; {UNMOVED}", model="bank")),
    slow(case("only reads, of two totals", REFUTED, f'{FIRST} 1 read -> {{"a":5,"b":1}}')),
)

WRITES = "0 write 1 -> ; 0 write 2 -> ; 1 read -> [1,2];"

test_sets_of_writes = verdicts(
    slow(case("all are read", UPHELD, WRITES)),
    slow(case("the last one is lost", UNDECIDED, f"{WRITES} 0 write 3 -> ; 1 read -> [1,2]", accept=WEAKER)),
    slow(
        case(
            "the last one is late", UPHELD, f"{WRITES} 0 write 3 -> ; 1 read -> [1,2]; 1 read -> [1,2,3]", accept=WEAKER
        )
    ),
    slow(
        case(
            "it follows the last read", UPHELD, f"{WRITES} 1 read -> [1]; 1 read -> [1,2]; 0 write 3 -> ", accept=WEAKER
        )
    ),
    slow(case("it has failed", UPHELD, f"{WRITES} 0 write 3; 0 fail write; 1 read -> [1,2]")),
    slow(case("a later write without an earlier one", REFUTED, f"{WRITES} 1 read -> [2]")),
    slow(case("arrays of one value may be a register", UNDECIDED, "0 write 1 -> ; 0 write 2 -> ; 1 read -> [2]")),
    slow(case("no pass proves linearizability", UNDECIDED, WRITES, consistency="linearizable")),
)

test_locks = verdicts(
    slow(case("1 and 0", UPHELD, "0 lock -> 1; 1 lock -> 0; 0 unlock -> 1")),
    slow(case("0 for a free lock", REFUTED, "0 lock -> 0; 1 lock -> 1")),
    slow(case("a word", REFUTED, "0 lock -> acquired; 1 lock -> acquired")),
    slow(case("an unknown word", UNDECIDED, "0 lock -> acquired; 1 lock -> busy")),
    case("null beside true", UNDECIDED, "0 lock -> true; 1 lock -> null"),
    slow(case("null beside 1", UNDECIDED, "0 lock -> 1; 1 lock -> null")),
    slow(case("null beside a word", UNDECIDED, "0 lock -> ok; 1 lock -> null")),
    case("null beside an echo", REFUTED, "0 lock 1 -> 1; 1 lock 1 -> null"),
    slow(case("null from another action", UPHELD, "0 lock -> true; 0 unlock -> null; 1 lock -> true")),
    slow(case("a number from a release", UNDECIDED, "0 lock -> true; 0 unlock -> 7; 1 lock -> true")),
    case("a field of failure", UPHELD, '0 lock -> {"acquired":true}; 1 lock -> {"acquired":false}'),
    case("a token beside failure", UPHELD, '0 lock -> {"ok":true,"token":5}; 1 lock -> {"ok":false,"token":5}'),
    case("a token of text", UNDECIDED, '0 lock -> {"token":"a"}; 0 unlock -> ; 1 lock -> {"token":"b"}'),
    slow(case("rising tokens", UPHELD, "0 lock -> 1; 0 unlock -> true; 1 lock -> 2")),
    slow(case("falling tokens", REFUTED, "0 lock -> 2; 0 unlock -> true; 1 lock -> 1")),
    slow(case("tokens of 1, named", REFUTED, "0 lock -> 1; 0 unlock -> true; 1 lock -> 1", model="fenced-mutex")),
    case("a release repeats its token", UPHELD, '0 lock -> 5; 0 unlock -> {"token":5}; 1 lock -> 6'),
    case("a release shows another token", UNDECIDED, '0 lock -> 5; 0 unlock {"token":5} -> {"token":4}; 1 lock -> 6'),
    slow(case("an acquire shows a token", UNDECIDED, '0 lock -> 5; 0 unlock -> ; 0 lock {"token":5} -> 6')),
    slow(case("two locks", UPHELD, "0 lock a -> ; 1 lock b -> ; 0 unlock a -> ; 1 lock a -> ")),
    slow(case("one lock", REFUTED, "0 lock a -> ; 1 lock a -> ")),
    slow(case("two locks or two holders", UNDECIDED, "0 lock a -> ; 1 lock b -> ")),
    slow(case("two holders, named", REFUTED, "0 lock a -> ; 1 lock b -> ", model="owned-mutex")),
    case("holders beside a key", REFUTED, "0 lock x: a -> ; 1 lock x: b -> "),
    case("a shared name beside a key", UNDECIDED, "0 lock x: a -> ; 1 lock x: a -> "),
    case("the key is repeated", REFUTED, "0 lock x: x -> ; 1 lock x: x -> "),
    slow(case("a lock other than the key", UNDECIDED, '0 lock x: {"lock":"a"} -> ; 1 lock x: {"lock":"b"} -> ')),
    slow(case("request IDs", REFUTED, "0 lock 11 -> ; 0 unlock 12 -> ; 0 lock 13 -> ; 1 lock 14 -> ")),
    slow(case("a mode", UNDECIDED, '0 lock {"mode":"shared"} -> ; 1 lock {"mode":"shared"} -> ')),
    case("one permit each", UPHELD, "0 acquire 1 -> ; 0 release 1 -> ; 1 acquire 1 -> ", model="semaphore"),
    case("two permits", UNDECIDED, "0 acquire 2 -> ; 0 release 2 -> ; 1 acquire 1 -> ", model="semaphore"),
    slow(case("a reacquire", UNDECIDED, "0 lock -> true; 0 lock -> true")),
    slow(case("a reacquire, accepted", UPHELD, "0 lock -> true; 0 lock -> true; 1 lock -> false", accept=WEAKER)),
    slow(case("a foreign release", UNDECIDED, "0 lock -> true; 1 unlock -> true; 1 lock -> true")),
    case("after a refused acquire", UNDECIDED, "0 lock -> true; 1 lock -> false; 1 unlock -> true"),
    case("after a failed acquire", UNDECIDED, "0 lock -> true; 1 lock; 1 fail lock; 1 unlock -> true"),
    slow(case("after an own release", UNDECIDED, "1 lock -> true; 1 unlock -> true; 0 lock -> true; 1 unlock -> true")),
    slow(
        case("a foreign release of a named holder", REFUTED, '0 lock {"client":"a"} -> ; 1 unlock {"client":"b"} -> ')
    ),
    case("a holder in the result", REFUTED, '0 lock -> {"owner":"a"}; 1 unlock -> {"owner":"b"}'),
    case("a holder is named once", UPHELD, '0 lock {"client":"a"} -> ; 0 unlock -> ; 1 lock {"client":"b"} -> '),
)

WRITTEN = '0 txn [["w","x",1]] -> [["w","x",1]]'
READ = '1 txn [["r","x",null]] -> [["r","x",1]]'

test_transactions = verdicts(
    case(
        "other names of steps",
        REFUTED,
        '0 txn [["put","x",1]] -> [["put","x",1]]; 1 txn [["get","x",null]] -> [["get","x",2]]',
    ),
    case("one level throughout", UPHELD, f"{WRITTEN} isolation=si; {READ} isolation=si"),
    slow(case("two levels", UNDECIDED, f"{WRITTEN} isolation=si; {READ} isolation=rc")),
    case("a level of only one", UNDECIDED, f"{WRITTEN} isolation=si; {READ}"),
)

FORK_READ = '1 txn [["r",{0},null],["r",{1},null]] -> [["r",{0},null],["r",{1},null]]'
FORK_WRITE = '0 txn [["w",1,1]] -> [["w",1,1]];'

test_long_forks = verdicts(
    slow(case("an aligned group may be stale", UNDECIDED, FORK_WRITE + FORK_READ.format(0, 1))),
    case("an unaligned group is of another workload", REFUTED, FORK_WRITE + FORK_READ.format(1, 2)),
    case("so is a group with a gap", REFUTED, FORK_WRITE.replace('"w",1', '"w",0') + FORK_READ.format(0, 2)),
)

test_other_guesses = verdicts(
    slow(case("one end is no queue", REFUTED, "0 LPUSH a -> 1; 0 LPUSH b -> 2; 1 LPOP -> a")),
    case("Redis adds two elements", UNDECIDED, '0 SADD ["a","b"] -> 0; 1 SISMEMBER a -> 0'),
    case("words are not added to a counter", UNDECIDED, "0 add a -> ; 1 read -> 1"),
    slow(case("arrays of foreign values", UNDECIDED, "0 write 1 -> ; 0 write 2 -> ; 1 read -> [1,7]")),
)
