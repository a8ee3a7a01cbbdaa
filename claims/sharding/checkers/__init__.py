"""Checkers used only by the sharding claims."""
