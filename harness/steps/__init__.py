"""Records the steps of a run by running its plan once more, and selects those that lead to a violation.

`benchmarks/localization.py` measures how often the selected calls include a mutant's code.

See docs/reference/run.md.
"""
