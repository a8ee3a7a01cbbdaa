"""Checkers that only the CAP claims use."""
