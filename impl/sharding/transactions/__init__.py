"""Atomic transactions across shards, using two-phase commit."""
