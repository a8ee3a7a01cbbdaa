"""The forms of a failure: its interleaving, its result, its saved files and its regression test."""
