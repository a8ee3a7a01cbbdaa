"""A world without time, in which the real code of nodes and clients goes through every schedule within small bounds.

`actors` runs the code, one step at a time. `automata` remembers what each step did in each state of one actor, and `snapshot`
tells when two such states are the same. `observers` and `lockstep` do as much for checkers. `search` visits all that these
come to together, and `replay` does one `schedule` again without any of that.
"""
