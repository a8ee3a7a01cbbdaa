"""Bounded model checking of implementations: tests claims in every schedule of a small scope, and stores the results."""
