"""Chooses and plays behaviors, counts their coverage, and shrinks a failure."""
