"""Finds out where a Python program fails, waits or sends, and lets the user debug it. It takes no simulated steps."""
