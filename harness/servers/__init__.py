"""Real servers on this machine: started, used by clients, hurt, and ended whatever happens.

`starting` brings a `cluster` up: the nodes (`node`), each below a `supervisor`, and a `proxy` on the links between them.
A plan is drawn (`drawing`) and done in real time (`run`) by `clients` and by the table of `faults`; `verdicts` says what came of it.
"""
