"""Checkers for CRDTs: the algebraic laws of merge, and the result of each read given the updates visible to it."""
