"""Claims about sharding: hash, range and directory partitioning, and cross-shard transactions."""
