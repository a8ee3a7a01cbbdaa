"""Child processes that speak Maelstrom's protocol, as nodes of the simulator.

See docs/reference/maelstrom.md.
"""
