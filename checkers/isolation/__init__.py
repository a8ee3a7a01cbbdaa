"""Isolation levels of transactions on lists and registers.

`encoding` turns a history into a `table`. For each level, `solver` asks the Rust core or `reference/` for a witness or
a refutation, and `repeated_values` does so several times if a read has several possible sources. `witness` checks the
former, `explain/` shrinks and describes the latter, and `decision` turns both into verdicts. `predicates`
reduces queries to reads, `durability` checks the final reads, and `phenomena` lists the anomalies that occur.

The Python implementation builds Adya's dependency graph in networkx, and saturates and branches on pairs of writes, at
a cost that is quadratic in the writes to one key.

See docs/consistency.md and docs/reference/check-consistency.md.
"""
