"""Analysis of a single run: its fault timeline, request outcomes, safety monitors and liveness deadlines.

`deadline` decides whether a liveness deadline was missed. `recovery` decides whether the nodes serve every action after
the heal.
"""
