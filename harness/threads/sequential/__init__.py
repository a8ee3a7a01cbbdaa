"""Checks an object against itself: a concurrent run must have the results of some sequential run of the same calls."""
