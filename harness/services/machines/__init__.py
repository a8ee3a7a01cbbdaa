"""The simulator's nodes that stand for machines, and the network between them. `host` joins them for a run."""
