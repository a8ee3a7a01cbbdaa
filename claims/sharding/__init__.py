"""Claims about sharding: hash, range and directory partitioning, and cross-shard transactions.

The runs of each transactional system refute every level that its own does not imply. `pytest
tests/claims/test_isolation.py -m long` checks that on 1,000 runs of each system and workload.

See docs/reference/run.md.
"""
