"""The node side of the conformance suites: client protocols, their clients, and typed notes."""
