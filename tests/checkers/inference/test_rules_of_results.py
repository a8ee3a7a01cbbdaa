"""The rules of "Results of updates" in docs/reference/check-inference.md, with a history on each side of each."""

from shorthand import REFUTED, UNDECIDED, UPHELD, case, slow, verdicts

from upheld.histories.values import freeze

PUT = "0 put x: 5 -> ;"
GONE = "1 get x: -> null"
FOUND = "1 get x: -> 5"

test_results_of_writes = verdicts(
    slow(case("a word of success", UPHELD, "0 write 5 -> stored; 1 read -> 5")),
    case("a phrase of success", UPHELD, '0 write 5 -> "write ok"; 1 read -> 5'),
    slow(case("an unknown word", UNDECIDED, "0 write 5 -> maybe; 1 read -> 5")),
    slow(case("a status as text", UPHELD, '0 write 5 -> "201"; 1 read -> 5')),
    slow(case("a status that is no success", UNDECIDED, "0 write 5 -> 500; 1 read -> 5")),
    slow(case("an error may explain a lost write", UNDECIDED, "0 write 5 -> conflict; 1 read -> null")),
    slow(case("an ID does not explain a lost write", REFUTED, "0 write 5 -> 77; 1 read -> null")),
    slow(case("an echo of a word for an error", REFUTED, "0 write conflict -> conflict; 1 read -> null")),
    slow(case("always 2", UNDECIDED, "0 write 5 -> 2; 0 write 6 -> 2; 1 read -> 6")),
    slow(case("0 and 1", UNDECIDED, "0 write 5 -> 0; 0 write 6 -> 1; 1 read -> 6")),
    case("1 and nothing", UNDECIDED, "0 write 5 -> 1; 0 write 6 -> ; 1 read -> 6"),
    slow(case("1 and a word", UNDECIDED, "0 write 5 -> 1; 0 write 6 -> OK; 1 read -> 6")),
    slow(
        case(
            "a word that may be the previous value",
            UNDECIDED,
            "0 write ok -> ; 0 write b -> ok; 1 read -> b",
            model="register",
        )
    ),
    case("a constant word that is also written", UPHELD, "0 write ok -> ok; 0 write b -> ok; 1 read -> b"),
    slow(case("false", UNDECIDED, "0 write 5 -> false; 1 read -> 5", accept=["all"])),
    slow(case("an echo of false", UPHELD, "0 write false -> false; 1 read -> false")),
    slow(case("the key", UPHELD, f"0 put x: 5 -> x; {FOUND}")),
    slow(case("another key", UNDECIDED, f"0 put x: 5 -> y; {FOUND}")),
    slow(case("the key of only one put", UNDECIDED, f"0 put x: 5 -> x; 0 put y: 6 -> z; {FOUND}")),
    slow(case("the key and the value", UPHELD, f'0 put x: 5 -> ["x",5]; {FOUND}')),
    slow(case("the key and another value", UNDECIDED, f'0 put x: 5 -> ["x",6]; {FOUND}')),
    case(
        "an object that was written earlier",
        UNDECIDED,
        '0 write {"id":1} -> ; 0 write 5 -> {"id":1}; 1 read -> 5',
        model="register",
    ),
    slow(case("a swap returns no acknowledgement", UNDECIDED, "0 swap 5 -> OK; 1 read -> 5", model="register")),
    slow(case("an enqueue that returns false", UNDECIDED, "0 enqueue 5 -> false; 1 dequeue -> 5", model="queue")),
)

test_fields_of_responses = verdicts(
    slow(case("no error", UPHELD, f'0 put x: 5 -> {{"error":false}}; {FOUND}')),
    slow(case("an error", UNDECIDED, f'0 put x: 5 -> {{"error":true}}; {FOUND}')),
    slow(case("an error may explain a lost put", UNDECIDED, f'0 put x: 5 -> {{"error":true}}; {GONE}')),
    slow(case("the type error", UNDECIDED, f'0 put x: 5 -> {{"type":"error"}}; {FOUND}')),
    slow(case("another type", UPHELD, f'0 put x: 5 -> {{"type":"reply"}}; {FOUND}')),
    slow(case("a node named error", UPHELD, f'0 put x: 5 -> {{"node":"error"}}; {FOUND}')),
    slow(case("the code 0", UPHELD, f'0 put x: 5 -> {{"code":0}}; {FOUND}')),
    case("the code 3", UNDECIDED, f'0 put x: 5 -> {{"code":3}}; {FOUND}'),
    case("a success of 0", UNDECIDED, f'0 put x: 5 -> {{"success":0}}; {FOUND}'),
    case("a success of false", UNDECIDED, f'0 put x: 5 -> {{"success":false}}; {FOUND}'),
    slow(case("404 from a put", UNDECIDED, f'0 put x: 5 -> {{"status":404}}; {FOUND}')),
    slow(case("the value", UPHELD, f'0 put x: 5 -> {{"value":5}}; {FOUND}')),
    slow(case("another value", UNDECIDED, f'0 put x: 5 -> {{"value":6}}; {FOUND}')),
    slow(case("an unknown field with the value", UNDECIDED, f'0 put x: 5 -> {{"size":5}}; {FOUND}')),
    slow(case("an unknown field does not explain a lost put", REFUTED, f'0 put x: 5 -> {{"size":5}}; {GONE}')),
    slow(case("an empty unknown field", UPHELD, f'0 put x: 5 -> {{"warnings":[]}}; {FOUND}')),
    slow(case("an empty unknown object", UPHELD, f'0 put x: 5 -> {{"meta":{{}}}}; {FOUND}')),
    case("a nested unknown field", UNDECIDED, f'0 put x: 5 -> {{"meta":[{{"id":1}},7]}}; {FOUND}'),
    slow(case("the count of a put", UNDECIDED, f'0 put x: 5 -> {{"count":0}}; {FOUND}')),
    slow(case("the key as a path", UPHELD, f'{PUT} 1 get x: -> {{"key":"/x","value":5}}')),
    slow(case("another key", UNDECIDED, f'{PUT} 1 get x: -> {{"key":"y","value":5}}')),
    case("another key may explain another value", UNDECIDED, f'{PUT} 1 get x: -> {{"key":"y","value":6}}'),
    slow(case("one key throughout", UPHELD, '0 write 5 -> ; 1 read -> {"key":"y","value":5}')),
    slow(
        case("two keys", UNDECIDED, '0 write 5 -> ; 1 read -> {"key":"y","value":5}; 1 read -> {"key":"z","value":5}')
    ),
    slow(case("found", UPHELD, f'{PUT} 1 get x: -> {{"found":true,"value":5}}')),
    case("not found, with a value", UNDECIDED, f'{PUT} 1 get x: -> {{"found":false,"value":5}}'),
    case("not found, with a zero value", UPHELD, f'1 get x: -> {{"found":false,"value":0}}; {PUT} {FOUND}'),
    slow(case("a count of 1", UPHELD, f'{PUT} 1 get x: -> {{"count":1,"value":5}}')),
    slow(case("a count of 2", UNDECIDED, f'{PUT} 1 get x: -> {{"count":2,"value":5}}')),
    slow(case("a count of true", UNDECIDED, f'{PUT} 1 get x: -> {{"count":true,"value":5}}')),
    slow(case("a size of 1", UNDECIDED, f'{PUT} 1 get x: -> {{"size":1,"value":5}}')),
    slow(case("the count of a set", UPHELD, '0 add 5 -> ; 0 add 6 -> ; 1 read -> {"count":2,"values":[5,6]}')),
    slow(case("a wrong count of a set", UNDECIDED, '0 add 5 -> ; 0 add 6 -> ; 1 read -> {"count":3,"values":[5,6]}')),
    case("404 is absent", UPHELD, f'1 get x: -> {{"status":404}}; {PUT} {FOUND}'),
    slow(case("404 after a put", REFUTED, f'{PUT} 1 get x: -> {{"value":5}}; 1 get x: -> {{"status":404}}')),
    case("not found is absent", UPHELD, f'1 get x: -> {{"error":"key not found"}}; {PUT} {FOUND}'),
    case("not found beside a value", UNDECIDED, f'{PUT} 1 get x: -> {{"error":"key not found","value":5}}'),
    case("an error beside no value", UNDECIDED, f'1 get x: -> {{"error":"busy","value":null}}; {PUT} {FOUND}'),
    slow(case("a second value", UNDECIDED, f'{PUT} 1 get x: -> {{"value":5,"val":6}}')),
)

test_fields_of_requests = verdicts(
    slow(case("an envelope", UPHELD, '0 put {"key":"x","value":5,"trace_id":9} -> ; 1 get x -> 5')),
    case("an unknown field", UNDECIDED, '0 put {"key":"x","value":5,"mode":"nx"} -> ; 1 get x -> 5'),
    slow(case("it may explain a lost put", UNDECIDED, '0 put {"key":"x","value":5,"mode":"nx"} -> ; 1 get x -> null')),
    case("it is empty", REFUTED, '0 put {"key":"x","value":5,"mode":""} -> ; 1 get x -> null'),
    case(
        "its operation failed",
        UPHELD,
        '0 put ["x",5] -> ; 0 put {"key":"x","value":6,"mode":"nx"}; 0 fail put; 1 get x -> 5',
    ),
    case("one transaction ID each", UPHELD, '0 put {"key":"x","value":5,"txn_id":1} -> ; 1 get x -> 5'),
    case(
        "a shared transaction ID",
        UNDECIDED,
        '0 put {"key":"x","value":5,"txn_id":1} -> ; 0 put {"key":"y","value":6,"txn_id":1} -> ; 1 get x -> 5',
    ),
    case("an argument of a read", UNDECIDED, f"{PUT} 1 get x: 9 -> 5"),
    slow(case("it may explain a stale read", UNDECIDED, f"{PUT} 1 get x: 9 -> null")),
    case("an argument of a failed read", UPHELD, f"{PUT} 1 get x: 9; 1 fail get x:; {FOUND}"),
    slow(case("an argument of exists", UNDECIDED, f"{PUT} 1 exists x: 9 -> true")),
    case("a read repeats its key", UPHELD, f"{PUT} 1 get x: x -> 5"),
    slow(case("a read repeats its key in an object", UPHELD, f'{PUT} 1 get x: {{"key":"x"}} -> 5')),
    slow(case("a read names another key", UNDECIDED, f'{PUT} 1 get x: {{"key":"y"}} -> 5')),
    slow(case("a read repeats its result", UPHELD, f"{PUT} 1 get x: 5 -> 5")),
    case("a read repeats its wrapped result", UPHELD, f'{PUT} 1 get x: {{"value":5}} -> {{"value":5}}'),
    slow(case("a read has an empty argument", UPHELD, f'{PUT} 1 get x: "" -> 5')),
)

test_results_of_a_cas = verdicts(
    slow(case("null is success", UPHELD, "0 cas [null,1] -> null; 1 read -> 1")),
    slow(case("null is not failure", REFUTED, "0 write 2 -> ; 0 cas [3,1] -> null; 1 read -> 2")),
    slow(case("null beside false", UPHELD, "0 cas [null,1] -> null; 0 cas [2,3] -> false; 1 read -> 1")),
    slow(case("null beside true", UNDECIDED, "0 cas [null,1] -> true; 0 cas [1,2] -> null; 1 read -> 2")),
    slow(case("null beside a word", UNDECIDED, "0 cas [null,1] -> OK; 0 cas [1,2] -> null; 1 read -> 2")),
    slow(case("an echo beside true", UPHELD, "0 cas [null,1] -> true; 0 cas [1,2] -> [1,2]; 1 read -> 2")),
    case("an echo of an object", UPHELD, '0 cas {"old":null,"new":1} -> {"old":null,"new":1}; 1 read -> 1'),
    case("an echo without the key", UPHELD, '0 cas ["x",null,1] -> [null,1]; 1 get x -> 1'),
    slow(case("an unknown word", UNDECIDED, "0 cas [null,1] -> maybe; 1 read -> 1")),
    case("a field of failure", UPHELD, '0 write 2 -> ; 0 cas [3,1] -> {"swapped":false}; 1 read -> 2'),
    slow(case("a field of success", REFUTED, '0 write 2 -> ; 0 cas [3,1] -> {"swapped":true}; 1 read -> 2')),
    slow(case("two such fields", UNDECIDED, '0 write 2 -> ; 0 cas [3,1] -> {"ok":true,"swapped":false}; 1 read -> 2')),
    slow(case("a further field", UNDECIDED, '0 cas [null,1] -> {"swapped":true,"size":4}; 1 read -> 1')),
    slow(case("a reply of Maelstrom", UPHELD, '0 cas [null,1] -> {"type":"cas_ok"}; 1 read -> 1')),
    case("an error of Maelstrom", UNDECIDED, '0 cas [null,1] -> {"type":"error"}; 1 read -> null'),
    case("a reply with a payload", UNDECIDED, '0 cas [null,1] -> {"type":"cas_ok","size":4}; 1 read -> null'),
)

test_conditions_of_a_store = verdicts(
    slow(case("put-if-absent of an absent key", UPHELD, f"0 SETNX x: 5 -> 1; 0 SETNX x: 6 -> 0; {FOUND}")),
    slow(case("put-if-absent of a present key", REFUTED, f"{PUT} 0 SETNX x: 6 -> 1")),
    slow(case("put-if-absent returns 2", UNDECIDED, f"0 SETNX x: 5 -> 2; {FOUND}", model="kv")),
    case("put-if-absent returns 2 without a model", UNDECIDED, f"0 SETNX x: 5 -> 2; {FOUND}"),
    slow(case("put-if-absent returns its value", UNDECIDED, f"0 SETNX x: 5 -> 5; {FOUND}")),
    slow(case("put-if-absent finds a value", UPHELD, f"0 putIfAbsent x: 5 -> null; 0 putIfAbsent x: 6 -> 5; {FOUND}")),
    slow(case("put-if-absent finds the initial value", UPHELD, f"0 putIfAbsent x: 6 -> 5; {FOUND}", {"initial": 5})),
    slow(case("put-if-absent finds an old value", REFUTED, f"{PUT} 0 put x: 7 -> null; 0 putIfAbsent x: 6 -> 5")),
    slow(case("put-if-absent is pending", UPHELD, f"0 SETNX x: 5; {FOUND}")),
    case("put-if-absent has no value", UNDECIDED, f"0 SETNX x: -> 1; 0 SETNX y: 6 -> 1; {GONE}", model="kv"),
    case("put-if-absent where absent reads as 0", UPHELD, f"0 SETNX x: 5 -> 1; {FOUND}", {"initial": 0}),
    slow(case("exists", UPHELD, f"0 exists x: -> 0; {PUT} 0 exists x: -> 1")),
    slow(case("exists misses a key", REFUTED, f"{PUT} 0 exists x: -> 0")),
    case("exists returns 2", UNDECIDED, f"{PUT} 0 exists x: -> 2"),
    case("exists is pending", UPHELD, f"{PUT} 0 exists x:; {FOUND}"),
)

TWO_DELETES = "0 put x: 5 -> ; 0 delete x: -> {}; 0 delete x: -> {}; 1 get x: -> null"

test_results_of_deletes = verdicts(
    slow(case("1 and then 0", UPHELD, TWO_DELETES.format(1, 0))),
    slow(case("0 and then 1", REFUTED, TWO_DELETES.format(0, 1))),
    slow(case("true and then false", UPHELD, TWO_DELETES.format("true", "false"))),
    slow(case("false may be a refusal", UNDECIDED, TWO_DELETES.format("false", "true"))),
    slow(case("but not with the model named", REFUTED, TWO_DELETES.format("false", "true"), model="kv")),
    slow(case("1 and 2", UNDECIDED, TWO_DELETES.format(1, 2))),
    slow(case("a number and a boolean", UNDECIDED, TWO_DELETES.format(0, "true"))),
    slow(case("1, 0 and 2", UNDECIDED, TWO_DELETES.format(1, 0) + "; 0 delete y: -> 2")),
    slow(case("0, 1 and 2", UNDECIDED, TWO_DELETES.format(0, 1) + "; 0 delete y: -> 2")),
    case("in a cache", UNDECIDED, TWO_DELETES.replace("put", "set").format(1, 0), model="lossy-map"),
    case("a cache may lack any key", UPHELD, TWO_DELETES.replace("put", "set").format(0, 0), model="lossy-map"),
    case("keys 0 and 1 are echoed", UPHELD, "0 put 0: 5 -> ; 0 delete 0: -> 0; 0 delete 1: -> 1; 1 get 0: -> null"),
    case("Redis counts 2", REFUTED, f"{PUT} 0 DEL x: -> 2"),
    case("Redis counts 2 of two keys", UNDECIDED, f'{PUT} 0 DEL "x y": -> 2; {FOUND}'),
    case("Redis counts 2 of a list of keys", UNDECIDED, f'{PUT} 0 DEL "x,y": -> 2; {FOUND}'),
    case("a status is no count of Redis", UPHELD, f"{PUT} 0 DEL x: -> 204; {GONE}"),
    case("only one delete is Redis's", UNDECIDED, f"{PUT} 0 DEL x: -> 1; 0 delete x: -> 1; {GONE}"),
    slow(case("a pending delete counts nothing", UPHELD, f"{PUT} 0 DEL x: -> 1; 2 DEL x:; {GONE}")),
)

test_values_of_deletes = verdicts(
    slow(case("the current value", UPHELD, f"{PUT} 0 delete x: 5 -> ; {GONE}")),
    slow(case("the current value stays", REFUTED, f"{PUT} 0 delete x: 5 -> ; {FOUND}")),
    slow(case("another value", UNDECIDED, f"{PUT} 0 delete x: 6 -> ; {GONE}")),
    slow(case("another value stays", UNDECIDED, f"{PUT} 0 delete x: 6 -> ; {FOUND}")),
    slow(case("the key", REFUTED, f"{PUT} 0 delete x: x -> ; {FOUND}")),
    case("the key in an object", REFUTED, f'{PUT} 0 delete x: {{"key":"x"}} -> ; {FOUND}'),
    case("an empty value", REFUTED, f'{PUT} 0 delete x: "" -> ; {FOUND}'),
    case("of a failed delete", UPHELD, f"{PUT} 0 delete x: 6; 0 fail delete x:; {FOUND}"),
    case("before any put", UPHELD, f"0 delete x: 6 -> ; {PUT} {FOUND}"),
    case("of an initial value", UNDECIDED, f"0 delete x: 6 -> ; {PUT} {FOUND}", {"initial": 7}),
    slow(case("of an overwritten initial value", UPHELD, f"{PUT} 0 delete x: 5 -> ; 1 get x: -> 7", {"initial": 7})),
    case("the other value failed", UPHELD, f"{PUT} 0 put x: 6; 0 fail put x:; 0 delete x: 5 -> ; {GONE}"),
    slow(case("the other value is pending", UNDECIDED, f"2 put x: 6; {PUT} 0 delete x: 5 -> ; {GONE}")),
    slow(case("the other value is overwritten", UPHELD, f"0 put x: 6 -> ; {PUT} 0 delete x: 5 -> ; {GONE}")),
    slow(case("the other value overlaps", UNDECIDED, f"2 put x: 6; {PUT} 2 ok put x:; 0 delete x: 5 -> ; {GONE}")),
    slow(
        case(
            "the overwrite is running", UNDECIDED, f"0 put x: 6 -> ; 2 put x: 5; 0 delete x: 5 -> ; 2 ok put x:; {GONE}"
        )
    ),
    slow(case("a second overwrite is running", UPHELD, f"0 put x: 6 -> ; {PUT} 2 put x: 5; 0 delete x: 5 -> ; {GONE}")),
    slow(case("a put begins meanwhile", UNDECIDED, f"{PUT} 0 delete x: 5; 2 put x: 6 -> ; 0 ok delete x:; {GONE}")),
    slow(case("the other value is of another key", UPHELD, f"{PUT} 0 put y: 6 -> ; 0 delete x: 5 -> ; {GONE}")),
    slow(case("after an append", UNDECIDED, f"0 put x: a -> ; 0 append x: a -> ; 0 delete x: a -> ; {GONE}")),
    case("after a cas", UNDECIDED, f"{PUT} 0 cas x: [5,6] -> true; 0 delete x: 5 -> ; {GONE}"),
)

APPENDS = '0 {0} x: "ab" -> {1}; 0 {0} x: "é" -> {2}; 1 get x: -> "abé"'

test_lengths = verdicts(
    case("of text, in bytes", UPHELD, APPENDS.format("append", 2, 4)),
    case("of text, in characters", UNDECIDED, APPENDS.format("append", 2, 3)),
    slow(case("of text in Redis", REFUTED, APPENDS.format("APPEND", 2, 3))),
    slow(case("a constant of Redis", REFUTED, APPENDS.format("APPEND", 2, 2))),
    slow(case("a constant may be a status", UNDECIDED, APPENDS.format("APPEND", 200, 200))),
    case("a status of another store", UPHELD, APPENDS.format("append", 200, 200)),
    case("a word", UPHELD, APPENDS.format("APPEND", "OK", "OK")),
    slow(case("a wrong length hides no wrong text", REFUTED, APPENDS.format("append", 2, 3) + '; 1 get x: -> "ab"')),
    slow(case("of a list", UPHELD, "0 RPUSH a -> 1; 0 RPUSH b -> 2; 1 LPOP -> a")),
    slow(case("of a list, wrong", REFUTED, "0 RPUSH a -> 1; 0 RPUSH b -> 3; 1 LPOP -> a")),
    case("of a list, always 1", UNDECIDED, "0 RPUSH a -> 1; 0 RPUSH b -> 1; 1 LPOP -> a"),
    case("of a list, echoes", UPHELD, "0 RPUSH 5 -> 5; 0 RPUSH 6 -> 6; 1 LPOP -> 5"),
    slow(case("of a list, one is like an echo", REFUTED, "0 RPUSH 1 -> 1; 0 RPUSH 6 -> 3; 1 LPOP -> 1")),
    case("of a list, beside a word", UNDECIDED, "0 RPUSH a -> OK; 0 RPUSH b -> 2; 1 LPOP -> a"),
    slow(case("of a named queue", REFUTED, "0 RPUSH a -> 1; 0 RPUSH b -> 3; 1 LPOP -> a", model="queue")),
    case("of a named bag", UNDECIDED, "0 RPUSH a -> 1; 0 RPUSH b -> 3; 1 LPOP -> a", model="bag"),
    case("of a deque", REFUTED, "0 RPUSH a -> 1; 0 LPUSH b -> 3; 1 LPOP -> b"),
    slow(
        case(
            "an enqueue returns no length",
            UNDECIDED,
            "0 enqueue a -> 1; 0 enqueue b -> 3; 1 dequeue -> a",
            model="queue",
        )
    ),
    case("so its 1 is a status", UPHELD, "0 enqueue a -> 1; 0 enqueue b -> 1; 1 dequeue -> a", model="queue"),
)

TWO_ADDS = '0 add a -> {}; 0 add a -> {}; 1 read -> ["a"]'

test_results_of_sets = verdicts(
    slow(case("new and then old", UPHELD, TWO_ADDS.format("true", "false"))),
    slow(case("new and then old, counted", UPHELD, TWO_ADDS.format(1, 0))),
    slow(case("old and then new may be a refusal", UNDECIDED, TWO_ADDS.format("false", "true"))),
    case("but not with the model named", REFUTED, TWO_ADDS.format("false", "true"), model="set"),
    slow(case("nor if they are counted", REFUTED, TWO_ADDS.format(0, 1), model="set")),
    slow(case("counts of 0 and 2", UNDECIDED, TWO_ADDS.format(0, 2), model="set")),
    case("false beside a word", UNDECIDED, TWO_ADDS.format("false", "maybe"), model="set"),
    case("new twice", UNDECIDED, TWO_ADDS.format("true", "false") + "; 0 add a -> true"),
    case("new although initial", UNDECIDED, TWO_ADDS.format("true", "false"), {"initial": ("a",)}),
    case("old because initial", UPHELD, TWO_ADDS.format("false", "false"), {"initial": ("a",)}),
    slow(case("old without an add", UNDECIDED, TWO_ADDS.format("false", "false"))),
    case("old after a pending add", UPHELD, '2 add a; 0 add a -> false; 1 read -> ["a"]'),
    slow(case("old after a failed add", UNDECIDED, '2 add a; 2 fail add; 0 add a -> false; 1 read -> ["a"]')),
    slow(case("old during an add", UPHELD, '2 add a; 0 add a -> true; 2 ok add false; 1 read -> ["a"]')),
    slow(case("a refused add is not lost", UNDECIDED, '0 add a -> true; 0 add b -> false; 1 read -> ["a"]')),
    slow(
        case(
            "new in each key", UPHELD, '0 add x: a -> true; 0 add x: a -> false; 0 add y: a -> true; 1 read y: -> ["a"]'
        )
    ),
    case("0 and 1 are echoed", UPHELD, "0 add 0 -> 0; 0 add 1 -> 1; 1 read -> [0,1]", model="set"),
    slow(case("Redis removes what is absent", REFUTED, "0 SADD a -> 1; 0 SREM b -> 1; 1 SISMEMBER a -> 1")),
    slow(case("Redis counts 2", UNDECIDED, "0 SADD a -> 2; 1 SISMEMBER a -> 1")),
    slow(case("contains returns 0", REFUTED, "0 add a -> ; 1 contains a -> 0")),
    slow(case("only removes report", UPHELD, "0 add a -> OK; 0 add a -> OK; 0 remove a -> true; 0 remove a -> false")),
    slow(
        case(
            "if removes report, so do adds",
            REFUTED,
            "0 add a -> true; 0 add a -> true; 0 remove a -> true; 0 remove a -> false",
        )
    ),
    case("adds of distinct initial elements", UNDECIDED, '0 add a -> 1; 1 read -> ["a"]', {"initial": ("a",)}),
)

test_results_of_counters = verdicts(
    slow(case("new sums", UPHELD, "0 incr -> 1; 0 incr -> 2; 1 get -> 2")),
    slow(case("previous sums", UPHELD, "0 incr -> 0; 0 incr -> 1; 1 get -> 2")),
    slow(case("a wrong sum", REFUTED, "0 incr -> 1; 0 incr -> 3; 1 get -> 2")),
    slow(case("one wrong sum", REFUTED, "0 incr -> 2; 1 get -> 1")),
    case("a status", UPHELD, "0 incr -> 200; 0 incr -> 200; 1 get -> 2"),
    case("a sum like a status", REFUTED, "0 incr 5 -> 200; 1 get -> 5"),
    slow(case("two sums like a status", REFUTED, "0 incr 5 -> 200; 0 incr 5 -> 201; 1 get -> 10")),
    case("an echo of the amount", UPHELD, "0 incr 5 -> 5; 0 incr 6 -> 6; 1 get -> 11"),
    slow(case("sums as text", UPHELD, '0 incr -> "1"; 0 incr -> "2"; 1 get -> "2"')),
    slow(case("a wrong sum as text", REFUTED, '0 incr -> "1"; 0 incr -> "3"; 1 get -> "2"')),
    slow(case("a counter named like its sum", UPHELD, '0 incr "1" -> ; 1 get "1" -> "1"')),
    case("an echo of a name like a number", UPHELD, '0 incr "7" -> "7"; 1 get "7" -> 1'),
    case("a sum beside a word", UNDECIDED, "0 incr -> OK; 0 incr -> 7; 1 get -> 2"),
    slow(case("null is 0", UPHELD, "1 get -> null; 0 incr -> ; 1 get -> 1")),
    slow(case("null is not 1", REFUTED, "0 incr -> ; 1 get -> null")),
    slow(case("previous sums that shrink", UPHELD, "0 incr 5 -> 0; 0 decr 2 -> 5; 1 get -> 3")),
    slow(case("new sums that shrink", UPHELD, "0 incr 5 -> 5; 0 decr 5 -> 0; 0 decr 2 -> -2; 1 get -> -2")),
    slow(case("a negative amount returns to 0", UPHELD, "0 incr -> 1; 0 incr -1 -> 0; 1 get -> 0")),
    slow(case("an amount of 0 stays at 0", UPHELD, "0 incrby 0 -> 0; 0 incrby -> 1; 0 incrby -> 2")),
    slow(case("neither sum", REFUTED, "0 incr 5 -> 0; 0 decr 2 -> 4; 1 get -> 3")),
    slow(case("the name says previous", REFUTED, "0 getAndIncrement -> 1; 0 getAndIncrement -> 2")),
    slow(case("the name says new", REFUTED, "0 incrementAndGet -> 0; 0 incrementAndGet -> 1")),
    slow(case("a constant beside no result", UNDECIDED, "0 incr -> 1; 0 incr -> ; 1 get -> 2")),
    slow(case("add returns a sum", UNDECIDED, "0 add 5 -> 5; 0 add 2 -> 9; 1 read -> 7")),
    slow(case("a name and an amount", UPHELD, '0 incr ["a",5] -> ; 0 incr {"name":"b","by":2} -> ; 1 get a -> 5')),
    slow(case("the sum of another name", REFUTED, '0 incr ["a",5] -> ; 0 incr {"name":"b","by":2} -> ; 1 get b -> 5')),
    case("a name other than the key", UNDECIDED, "0 incr x: a -> ; 1 get x: -> 1"),
    case("the name is the key", UPHELD, "0 incr x: x -> ; 1 get x: -> 1"),
    case("an unknown field", UNDECIDED, '0 incr {"by":2,"limit":1} -> ; 1 get -> 2'),
    case("a read with an amount", UNDECIDED, "0 incr -> ; 1 get 7 -> 1"),
    case("an amount of true", UNDECIDED, "0 incr true -> ; 1 get -> 1"),
    case("a read of a word", UNDECIDED, "0 incr -> ; 1 get -> 1; 1 get -> busy"),
)

BALANCES = {"initial": freeze({"a": 5, "b": 0})}
TRANSFER = '0 transfer {"from":"a","to":"b","amount":2}'
MOVED, UNMOVED = '1 read -> {"a":3,"b":2}', '1 read -> {"a":5,"b":0}'

test_results_of_transfers = verdicts(
    case("a status is success", UPHELD, f"{TRANSFER} -> 200; {MOVED}", BALANCES),
    slow(case("1 is success", REFUTED, f"{TRANSFER} -> 1; {UNMOVED}", BALANCES)),
    case("0 alone is unclear", UNDECIDED, f"{TRANSFER} -> 0; {MOVED}", BALANCES),
    slow(case("0 beside 1 is failure", UPHELD, f'{TRANSFER} -> 1; 0 transfer ["a","b",9] -> 0; {MOVED}', BALANCES)),
    slow(case("an unknown word", UNDECIDED, f"{TRANSFER} -> maybe; {MOVED}", BALANCES)),
    slow(case("it may explain no change", UNDECIDED, f"{TRANSFER} -> maybe; {UNMOVED}", BALANCES)),
    case("an echo", UPHELD, f'0 transfer ["a","b",2] -> ["a","b",2]; {MOVED}', BALANCES),
    slow(case("other names", UPHELD, f'0 transfer {{"src":"a","dst":"b","sum":2}} -> ; {MOVED}', BALANCES)),
    slow(case("a fee", UNDECIDED, f'0 transfer {{"from":"a","to":"b","amount":2,"fee":1}} -> ; {MOVED}', BALANCES)),
    slow(case("wrapped balances", UPHELD, f'{TRANSFER} -> ; 1 read -> {{"balances":{{"a":3,"b":2}}}}', BALANCES)),
    slow(
        case(
            "rows", REFUTED, f'{TRANSFER} -> ; 1 read -> [{{"id":"a","balance":2}},{{"id":"b","balance":3}}]', BALANCES
        )
    ),
    case(
        "rows with a further field",
        UNDECIDED,
        f'{TRANSFER} -> ; 1 read -> [{{"id":"a","balance":3,"held":1}},{{"id":"b","balance":2}}]',
        BALANCES,
    ),
    slow(case("numbered accounts", UPHELD, "1 read -> [5,0]; 0 transfer [0,1,2] -> ; 1 read -> [3,2]")),
)

test_generated_ids = verdicts(
    slow(case("distinct", UPHELD, "0 generate -> 1; 1 generate -> 2")),
    slow(case("equal", REFUTED, "0 generate -> 1; 1 generate -> 1")),
    slow(case("null", UNDECIDED, "0 generate -> 1; 1 generate -> null")),
    slow(case("null, with the model named", UNDECIDED, "0 generate -> 1; 1 generate -> null", model="unique-ids")),
    slow(
        case("equal in two messages", REFUTED, '0 generate -> {"id":1,"msg_id":1}; 1 generate -> {"id":1,"msg_id":2}')
    ),
    case("of two fields", UPHELD, '0 generate -> {"id":1,"shard":1}; 1 generate -> {"id":1,"shard":2}'),
    case("only one is a message", UPHELD, '0 generate -> {"id":1}; 1 generate -> {"id":1,"shard":2}'),
    slow(case("disjoint arrays", UPHELD, "0 generate -> [1,2]; 1 generate -> [3,4]")),
    slow(case("overlapping arrays", UNDECIDED, "0 generate -> [1,2]; 1 generate -> [2,3]")),
)
