"""Child processes that speak Maelstrom's protocol, as nodes of the simulator.

`child.Child` runs a user's program, and ends it together with its children. It builds on `platforms.pipes` and
`platforms.process_groups`.

See docs/reference/maelstrom.md.
"""
