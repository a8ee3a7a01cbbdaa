"""Maelstrom's workloads, clients and services, for programs in the simulator; and our own nodes as such programs."""
