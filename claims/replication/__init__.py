"""Claims about primary-backup and multi-primary replication."""
