"""The rules of "Eventual consistency" and "Replicated objects" in docs/reference/check-consistency.md, from both sides.

Each process is a replica.
"""

import shorthand
from shorthand import REFUTED, UNDECIDED, UPHELD, slow, verdicts


def case(name, expected, text, header=None, **question):
    """Return a row in which a second replica repeats the last operation of replica 1, so that final reads can agree."""
    last = text.rpartition(";")[2].strip()
    if last.startswith("1 final-"):
        text += f"; 3{last[1:]}"
    return shorthand.case(name, expected, text, header, **{"consistency": "eventual.visibility", **question})


BOTH = "0 incr x: 2 -> ; 0 incr y: -> ;"

test_counters = verdicts(
    slow(case("a read of all counters", UPHELD, f'{BOTH} 1 final-read -> {{"x":2,"y":1}}')),
    slow(case("it lacks a counter", REFUTED, f'{BOTH} 1 final-read -> {{"x":2}}')),
    slow(case("it has a foreign counter", REFUTED, f'{BOTH} 1 final-read -> {{"x":2,"y":1,"z":1}}')),
    case("beside a read of one", UPHELD, f'{BOTH} 1 read x: -> 0; 1 final-read -> {{"x":2,"y":1}}'),
    case("it has a word", UNDECIDED, f'{BOTH} 1 final-read -> {{"x":2,"y":"busy"}}'),
    slow(case("null is no sum of 1", REFUTED, "0 add 1 -> ; 1 read -> 1; 1 final-read -> null")),
    slow(case("null is the start", UPHELD, "1 read -> null; 0 add -> ; 1 final-read -> 1")),
    case("every action", UPHELD, "0 add 5 -> ; 0 increment -> ; 0 decrement 2 -> ; 1 final-read -> 4"),
    slow(case("no final read succeeds", UNDECIDED, "0 add 1 -> ; 1 read -> 1; 1 final-read; 1 fail final-read")),
)

PUTS = "0 put x: 1 -> ; 0 put y: 2 -> ;"

test_maps = verdicts(
    case("pairs", UPHELD, f'{PUTS} 1 final-read -> [["x",1],["y",2]]'),
    slow(case("pairs that lack a key", REFUTED, f'{PUTS} 1 final-read -> [["x",1]]')),
    slow(case("a key in two pairs", UNDECIDED, f'{PUTS} 1 final-read -> [["x",1],["x",1],["y",2]]')),
    case("a read of one key beside the whole", UPHELD, f'{PUTS} 1 get x: -> 1; 1 final-read -> {{"x":1,"y":2}}'),
    case("a put of null deletes", UPHELD, f'{PUTS} 0 put x: null -> ; 1 final-read -> {{"y":2}}'),
    slow(case("its value returns", REFUTED, f'{PUTS} 0 put x: null -> ; 1 final-read -> {{"x":1,"y":2}}')),
    case("a deleted value returns", REFUTED, "0 put x: 1 -> ; 0 delete x: -> true; 1 final-get x: -> 1"),
    case("the delete found nothing", UPHELD, "0 put x: 1 -> ; 0 delete x: -> false; 1 final-get x: -> 1"),
    case(
        "a put of the initial value", UPHELD, '0 put x: 0 -> ; 0 put y: 2 -> ; 1 final-read -> {"y":2}', {"initial": 0}
    ),
    case(
        "only an unread key was put",
        UNDECIDED,
        "0 put x: 1 -> ; 0 delete y: -> ; 1 final-get y: -> null",
        accept=["all"],
    ),
    case(
        "a lone sibling is no array", UPHELD, "0 put x: 1 -> ; 1 put x: 2 -> ; 1 get x: -> 2; 1 final-get x: -> [1,2]"
    ),
    case("null is no sibling", UPHELD, "0 put x: 1 -> ; 1 put x: 2 -> ; 1 final-get x: -> [1,null,2]"),
    slow(
        case(
            "siblings that are arrays",
            UPHELD,
            "0 put x: [1,1] -> ; 1 put x: [2,2] -> ; 1 final-get x: -> [[1,1],[2,2]]",
        )
    ),
    slow(case("an array that was not put", REFUTED, "0 put x: [1,1] -> ; 1 put x: [2,2] -> ; 1 final-get x: -> [3,3]")),
    case("a set with every action", UPHELD, "0 add 1 -> ; 0 remove 2 -> ; 1 contains 1 -> true; 1 final-read -> [1]"),
)

test_registers = verdicts(
    slow(case("every action", UPHELD, "0 write 1 -> ; 0 put 2 -> ; 1 get -> 1; 1 final-read -> 2")),
    slow(
        case(
            "a pending write does not overwrite",
            UPHELD,
            "0 write 1 -> ; 0 write 2; 0 info write; 1 final-read -> 1",
            consistency="eventual",
        )
    ),
    slow(
        case(
            "an acknowledged one does",
            UNDECIDED,
            "0 write 1 -> ; 0 write 2 -> ; 1 final-read -> 1",
            consistency="eventual",
        )
    ),
    slow(
        case(
            "but not at another replica",
            UPHELD,
            "0 write 1 -> ; 2 write 2 -> ; 1 final-read -> 1",
            consistency="eventual",
        )
    ),
)

ABC = '0 insert [0,"a"] -> ; 0 insert [1,"b"] -> ; 0 insert [2,"c"] -> ;'
CONCURRENT = '0 insert [0,"a"] -> ; 1 insert [0,"b"] -> ; 1 insert [0,"c"] -> ;'

test_lists = verdicts(
    slow(case("a delete by position", UPHELD, f'{ABC} 0 delete 1 -> ; 1 final-read -> ["a","c"]')),
    slow(case("it removes nothing", REFUTED, f'{ABC} 0 delete 1 -> ; 1 final-read -> ["a","b","c"]')),
    slow(case("it removes two", REFUTED, f'{ABC} 0 delete 1 -> ; 1 final-read -> ["a"]')),
    case("a move may undo it", UPHELD, f'{ABC} 0 delete 1 -> ; 1 move [1,0] -> ; 1 final-read -> ["b","a","c"]'),
    case("a delete by value", UPHELD, f'{ABC} 0 remove "b" -> ; 1 final-read -> ["a","c"]'),
    slow(case("it removes another", REFUTED, f'{ABC} 0 remove "b" -> ; 1 final-read -> ["a","b"]')),
    case("it may remove every copy", UPHELD, f'{ABC} 0 push "b" -> ; 0 remove "b" -> ; 1 final-read -> ["a","c"]'),
    case("its value had not arrived", UPHELD, f'{ABC} 1 remove "b" -> ; 1 final-read -> ["a","b","c"]'),
    case("a range", UPHELD, f'{ABC} 0 delete {{"from":1,"to":3}} -> ; 1 final-read -> ["a"]'),
    slow(case("a range is no count", REFUTED, f'{ABC} 0 delete {{"from":1,"to":2}} -> ; 1 final-read -> ["a"]')),
    slow(case("a count", UPHELD, f'{ABC} 0 delete {{"index":1,"count":2}} -> ; 1 final-read -> ["a"]')),
    slow(case("a pair may be a count", UPHELD, f'{ABC} 0 delete [1,2] -> ; 1 final-read -> ["a"]')),
    case("a pair may be a range", UPHELD, f'{ABC} 0 delete [1,2] -> ; 1 final-read -> ["a","c"]'),
    slow(case("a pair is not all", REFUTED, f"{ABC} 0 delete [1,2] -> ; 1 final-read -> []")),
    slow(case("the result is what was removed", REFUTED, f'{CONCURRENT} 1 delete 0 -> "c"; 1 final-read -> ["c","a"]')),
    case("a splice", UPHELD, f'{ABC} 0 splice [1,1,"d"] -> ; 1 final-read -> ["a","d","c"]'),
    case("its insert is lost", REFUTED, f'{ABC} 0 splice [1,1,"d"] -> ; 1 final-read -> ["a","c"]'),
    slow(
        case(
            "a splice of fields",
            REFUTED,
            f'{ABC} 0 splice {{"index":1,"deleteCount":0,"text":"d"}} -> ; 1 final-read -> ["a","d","c"]',
        )
    ),
    slow(case("a set", UPHELD, f'{ABC} 0 set [1,"d"] -> ; 1 final-read -> ["a","d","c"]')),
    slow(case("a pop", UPHELD, f'{ABC} 0 pop -> "c"; 0 shift -> ; 1 final-read -> ["b"]')),
    case("a clear", UPHELD, f"{CONCURRENT} 1 clear -> ; 1 final-read -> []"),
    case("a clear leaves what it had not seen", UPHELD, f'{CONCURRENT} 1 clear -> ; 1 final-read -> ["a"]'),
    case("a clear leaves its own", REFUTED, f'{CONCURRENT} 1 clear -> ; 1 final-read -> ["c","b","a"]'),
    slow(
        case("the element comes first", UPHELD, '0 insert ["a",0] -> ; 0 insert ["b",1] -> ; 1 final-read -> ["a","b"]')
    ),
    slow(case("an anchor", REFUTED, f'{ABC} 0 insert {{"after":"b","value":"d"}} -> ; 1 final-read -> ["a","b","c"]')),
    case("a position in a field", UPHELD, '0 insert "abc" pos=0 -> ; 0 delete pos=0 len=2 -> ; 1 final-read -> "c"'),
    slow(
        case("a length in a field", REFUTED, '0 insert "abc" pos=0 -> ; 0 delete pos=0 len=1 -> ; 1 final-read -> "c"')
    ),
    case("a position in the key", UPHELD, '0 insert 0: "abc" -> ; 0 delete 0: -> ; 1 final-read -> "bc"'),
    case("a skin tone is part of a character", UPHELD, '0 insert [0,"👍🏽a"] -> ; 0 delete 0 -> ; 1 final-read -> "a"'),
    case("an edit was only observed", UPHELD, '0 insert [0,"a"]; 0 info insert; 1 read -> []; 1 final-read -> ["a"]'),
    slow(case("no edit took effect", UNDECIDED, '0 insert [0,"a"]; 0 info insert; 1 final-read -> []')),
    case("an exchange of state", UPHELD, f'{ABC} 1 sync -> ; 1 final-read -> ["a","b","c"]'),
    case("an unknown action", UNDECIDED, f'{ABC} 1 frob -> ; 1 final-read -> ["a","b","c"]'),
)

MIDDLE = "0 add 1 -> ; 1 read -> [1]; 0 add 2 -> ;"

test_sets_without_final_reads = verdicts(
    slow(shorthand.case("no last read lacks it", UPHELD, f"{MIDDLE} 1 read -> [1,2]; 2 read -> [1,2]")),
    slow(
        shorthand.case("some lack it", UNDECIDED, f"{MIDDLE} 1 read -> [1]; 2 read -> [1,2]", accept=["weaker-reading"])
    ),
    slow(shorthand.case("all lack it", REFUTED, "0 add 1 -> ; 0 add 2 -> ; 1 read -> [1]; 2 read -> [1]")),
    shorthand.case("no read ever had it", UNDECIDED, f"{MIDDLE} 1 read -> [1]; 2 read -> [1]"),
    shorthand.case("a node had it", REFUTED, f"{MIDDLE} 1 read -> [2]; 2 read -> [1,2]"),
    slow(
        shorthand.case(
            "a node lost it midway", REFUTED, "0 add 1; 1 read -> [1]; 1 read -> []; 2 add 2 -> ", model="set-full"
        )
    ),
    shorthand.case(
        "another node still has it",
        UPHELD,
        "0 add 1 -> ; 1 read -> [1]; 1 read -> []; 0 add 2 -> ; 2 read -> [1,2]",
        model="set-full",
    ),
    shorthand.case(
        "Jepsen's set lacks a pending add", UPHELD, "0 add 1 -> ; 2 add 2; 1 read -> [1]", model="jepsen-set"
    ),
)

test_unknown_start_of_a_list = verdicts(
    slow(case("a foreign element", REFUTED, f'{ABC} 1 final-read -> ["z","a","b","c"]')),
    case("it may be initial", UPHELD, f'{ABC} 1 final-read -> ["z","a","b","c"]', outside="start"),
    case(
        "a delete may have removed it",
        UPHELD,
        f'{ABC} 0 delete 0 -> ; 1 final-read -> ["a","b","c"]',
        outside="start",
    ),
    slow(case("no start explains a loss", REFUTED, f'{ABC} 1 final-read -> ["a","c"]', outside="start")),
)

test_final_reads = verdicts(
    slow(case("marked by a field", REFUTED, "0 add 1 -> ; 1 read final=true -> []")),
    slow(case("marked by a phase", REFUTED, "0 add 1 -> ; 1 read phase=final -> []")),
    slow(case("another phase", UNDECIDED, "0 add 1 -> ; 1 read phase=main -> []", accept=["all"])),
    slow(case("another field", UNDECIDED, "0 add 1 -> ; 1 read mood=final -> []", accept=["all"])),
    case("the only add is still running", UNDECIDED, "0 add 1; 1 final-read -> [1]; 3 final-read -> []; 0 ok add"),
    slow(case("only an unread key has an add", UNDECIDED, "0 add x: 1 -> ; 1 final-read y: -> []", accept=["all"])),
    case("nothing is added", UNDECIDED, "0 remove 1 -> ; 1 final-read -> []", model="set"),
    slow(case("a flag is one character", UPHELD, '0 insert [0,"🇩🇪🇫🇷a"] -> ; 0 delete 0 -> ; 1 final-read -> "🇫🇷a"')),
    case("two flags are not", REFUTED, '0 insert [0,"🇩🇪🇫🇷a"] -> ; 0 delete 0 -> ; 1 final-read -> "a"'),
)

test_results_of_edits = verdicts(
    case(
        "a delete that returns false has no effect", UPHELD, f'{ABC} 0 delete 1 -> false; 1 final-read -> ["a","b","c"]'
    ),
    case("a delete that returns a foreign element", UNDECIDED, f'{ABC} 0 delete 1 -> "z"; 1 final-read -> ["a","c"]'),
    case("a delete that acknowledges", REFUTED, f'{ABC} 0 delete 1 -> OK; 1 final-read -> ["a","b","c"]'),
    case("a lone wrapped sibling", UPHELD, '0 put x: 1 -> ; 1 final-get x: -> {"siblings":[1]}'),
    case("a delete returns the value", UPHELD, "0 put x: 5 -> ; 0 delete x: -> 5; 1 final-get x: -> null"),
    case("a delete returns another", UNDECIDED, "0 put x: 5 -> ; 0 delete x: -> 7; 1 final-get x: -> null"),
    case("0 alone may acknowledge", REFUTED, "0 put x: 5 -> ; 0 delete x: -> 0; 1 final-get x: -> 5"),
    case("a sync with a key", UNDECIDED, "0 add x: 1 -> ; 1 sync x: -> ; 1 final-read x: -> [1]"),
)
