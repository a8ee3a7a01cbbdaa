"""Analysis of a single run: its fault timeline, request outcomes, safety monitors and liveness deadlines."""
