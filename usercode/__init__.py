"""Loads, names, interrupts and blames the user's code, for the checkers and for every world."""
