"""Conformance suites: the claims of a kind of system, for an implementation that a user supplies."""
