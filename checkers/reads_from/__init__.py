"""The reads-from relation of a history, shared by the causality, session, sequential and staleness checkers.

A transaction is a list of reads and writes; a single operation is a transaction of length one. Each read is matched to
its *source*, the write whose value it returned. This requires unique values: if a read could match two writes, the
checkers that need the relation do not apply.

The outcome of an indeterminate transaction is not searched for. If one of its writes was read, it took effect and is
*promoted*. Otherwise it is dropped, which is safe because nothing depends on it. A promoted transaction may have taken
effect at any later time, so it has predecessors but no successors in session order and in real-time order.

The parameter `outside` says what may explain a value that no recorded operation wrote. See `relation.Outside`.
"""
