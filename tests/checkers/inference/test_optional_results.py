"""In a file of `exercise` or `live`, flags that could refute the history are checked or unchecked."""

from shorthand import REFUTED, UNDECIDED, UPHELD, case, verdicts

from upheld.histories.values import Map

UNNAMED = {"extra": Map({"optional_results": True})}
SET, KV = UNNAMED | {"model": "set"}, UNNAMED | {"model": "kv"}
HAS, LACKS = "0 contains 5 -> true", "0 contains 5 -> false"
PUT, GET = "0 put x: 7 -> x: null; 0 get x: -> x: 7", "0 get x: -> x: null"


def calls(action: str, results: str) -> str:
    return "".join(f"0 {action} 5 -> {each}; " for each in results.split())


def deletes(results: str) -> str:
    return f"{PUT}; " + "".join(f"0 delete x: -> x: {each}; " for each in results.split()) + GET


test_flags = verdicts(
    case("adds report changes", UPHELD, calls("add", "true false") + HAS, SET),
    case("adds report presence", UPHELD, calls("add", "false true true") + HAS, SET),
    case(
        "presence and a stale read",
        UPHELD,
        calls("add", "0 1") + f"{HAS}; 1 contains 5 -> false",
        SET,
        consistency="causal",
    ),
    case(
        "presence of an initial element", UPHELD, f"0 add 5 -> true; 0 add 6 -> false; {HAS}", SET | {"initial": (5,)}
    ),
    case("wrong constant and null", UNDECIDED, calls("add", "1 1 null") + HAS, SET),
    case("right constant and null", UPHELD, calls("add", "1 null") + HAS, SET),
    case("false for a present element", REFUTED, calls("add", "null") + calls("remove", "false null") + LACKS, SET),
    case("false if absent", UPHELD, calls("add", "null") + calls("remove", "null false") + LACKS, SET),
    case("false if a key is absent", UPHELD, deletes("null false"), KV),
    case("false although the key is present", UNDECIDED, deletes("false null"), KV),
    case("0 although the key is present", UNDECIDED, deletes("0 null"), KV),
    case("0 if a key is absent", UPHELD, deletes("null 0"), KV),
    case("0 for a present element", REFUTED, calls("add", "null") + calls("remove", "0 null") + LACKS, SET),
    case("right flags of deletes and null", UPHELD, deletes("true null false"), KV),
    case("one key is deleted twice", UNDECIDED, deletes("1 1 null"), KV),
    case(
        "old value of 1 and null",
        UPHELD,
        f"0 put x: 1 -> x: null; 0 delete x: -> x: 1; 0 delete x: -> x: null; {GET}",
        KV,
    ),
    case("the first add shows the meaning", REFUTED, calls("add", "true true false") + HAS, SET),
    case("neither meaning fits", UNDECIDED, calls("add", "false true false") + HAS, SET),
    case(
        "two replicas report absence",
        UNDECIDED,
        "0 add 5 -> false; 1 add 5 -> false; 0 add 5 -> true; " + HAS,
        SET,
        consistency="causal",
    ),
    case(
        "two replicas report a change",
        UPHELD,
        "0 add 5 -> true; 1 add 5 -> true; 0 add 5 -> false; " + HAS,
        SET,
        consistency="causal",
    ),
    case("present after a remove", UNDECIDED, calls("add", "0") + calls("remove", "OK") + calls("add", "1") + HAS, SET),
    case("right flags and null", UPHELD, calls("add", "null") + calls("remove", "true false null") + LACKS, SET),
    case("wrong flags and null", REFUTED, calls("add", "null") + calls("remove", "false true null") + LACKS, SET),
    case("wrong counts and null", UNDECIDED, calls("add", "null") + calls("remove", "0 1 null") + LACKS, SET),
    case("wrong flags and a word", UNDECIDED, calls("add", "null") + calls("remove", "false true OK") + LACKS, SET),
    case("wrong flags of deletes and null", UNDECIDED, deletes("false true null"), KV),
    case("old values and null", UPHELD, deletes("7 null"), KV),
    case(
        "wrong true beside reports", UNDECIDED, calls("add", "true false") + calls("remove", "true true") + LACKS, SET
    ),
    case("right true beside reports", UPHELD, calls("add", "true false") + calls("remove", "true") + LACKS, SET),
    case(
        "true from every write",
        UPHELD,
        calls("add", "true true") + HAS + "; " + calls("remove", "true true") + LACKS,
        SET,
    ),
    case("no model is named", UNDECIDED, calls("add", "true true") + HAS, UNNAMED),
)
