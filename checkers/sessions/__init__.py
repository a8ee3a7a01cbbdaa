"""Checkers for session guarantees: read-your-writes, monotonic reads, monotonic writes and writes-follow-reads."""
