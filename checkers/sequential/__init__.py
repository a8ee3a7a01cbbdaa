"""Checkers for sequential consistency, causal memory, PRAM, slow memory and total message order."""
