"""Rendering of verdicts and histories for the terminal and as HTML. All functions are pure."""
