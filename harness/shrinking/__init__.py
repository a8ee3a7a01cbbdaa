"""Shrinking of failing plans."""
