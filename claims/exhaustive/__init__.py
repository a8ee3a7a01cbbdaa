"""Bounded model checking of implementations: tries every schedule within small bounds, and stores the results.

See docs/reference/spec.md.
"""
