"""A key-value store with one primary, synchronous replication, failover and reads at backups."""
