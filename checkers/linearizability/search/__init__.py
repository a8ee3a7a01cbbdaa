"""The general search for a linearization: the algorithm in Python, and the backends that run it."""
