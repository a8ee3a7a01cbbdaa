"""Systems with primary-backup and multi-primary replication."""
