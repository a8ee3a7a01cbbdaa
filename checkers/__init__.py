"""Checkers of histories and traces. Each decides one property and returns a verdict."""
