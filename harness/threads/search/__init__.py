"""Chooses schedules, and shrinks a failing plan."""
