"""Computes the results that ship with upheld: the corpus, the kill matrices and the exhaustive searches.

Scripts and tests add the parent directory to `sys.path`, which worker processes inherit. They do not add `benchmarks/`
itself, where a script such as `mutants.py` could be mistaken for the module of a system under test.
"""
