"""A safe register constrains only the reads that overlap no write. A pending write overlaps all later reads."""

from functools import partial

from shorthand import REFUTED, UPHELD, case, slow, verdicts

safe = partial(case, consistency="register.safe")

WRITES = "0 write x: 1 -> ; 0 write x: 2 -> ; 1 read x: -> 2;"
STALE = "1 read x: -> 1;"
TRANSACTIONS = '0 txn [["w","x",1]] -> [["w","x",1]]; 1 txn [["r","x",null]] -> [["r","x",1]];'
EMPTY = '1 txn [["r","x",null]] -> [["r","x",null]]'

test_safe_reads = verdicts(
    slow(safe("a pending write", UPHELD, f"{WRITES} 2 write x: 3; {STALE}")),
    safe("a pending write after the read", REFUTED, f"{WRITES} {STALE} 2 write x: 3"),
    safe("the first of two pending writes", UPHELD, f"{WRITES} 2 write x: 3; {STALE} 3 write x: 4"),
    slow(safe("a pending write of another key", REFUTED, f"{WRITES} 2 write y: 3; {STALE}")),
    slow(safe("a failed write", REFUTED, f"{WRITES} 2 write x: 3; {STALE} 2 fail write x:")),
    safe("a pending read", REFUTED, f"{WRITES} 2 read x:; {STALE}"),
    safe("a pending transaction that writes", UPHELD, f'{TRANSACTIONS} 2 txn [["w","x",3]]; {EMPTY}'),
    safe("a pending transaction that reads", REFUTED, f'{TRANSACTIONS} 2 txn [["r","x",null]]; {EMPTY}'),
)
