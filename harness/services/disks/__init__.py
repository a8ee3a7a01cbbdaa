"""The real folders of a machine, and what a power loss or damage leaves of them."""
