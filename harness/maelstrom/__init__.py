"""Maelstrom's workloads, clients and services for programs in the simulator, and Python nodes as Maelstrom programs.

See docs/reference/maelstrom.md.
"""
