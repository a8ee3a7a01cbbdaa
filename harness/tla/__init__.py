"""Runs the user's TLC on an unchanged TLA+ specification."""
