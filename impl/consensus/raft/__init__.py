"""Raft, and a key-value store replicated with it."""
