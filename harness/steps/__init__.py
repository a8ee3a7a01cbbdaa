"""Records the steps of a run by running its plan once more, and selects those that lead to a violation.

`benchmarks/localization.py` measures how often the selected calls include a mutant's code.

For Go nodes, two modules use the stacks from `programs.bridge.inspection`. `go_lines` finds the line behind each
effect, and `blocked` lists where the goroutines are blocked at the end of a run.

See docs/reference/run.md.
"""
