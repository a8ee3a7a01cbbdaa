"""Checkers for causal consistency of histories, and for causal delivery and vector clocks in traces."""
