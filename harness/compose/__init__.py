"""Reads a compose project, and describes its services as commands for local programs."""
