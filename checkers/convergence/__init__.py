"""Checkers for eventual consistency and convergence, based on client histories or on replica traces.

See docs/reference/check-consistency.md.
"""
