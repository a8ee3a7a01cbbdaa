"""Systems that shard their data across nodes."""
