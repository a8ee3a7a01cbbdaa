"""Checkers used only by the replication claims."""
