"""Runs unmodified Python programs as nodes and clients of the simulator, and Go servers and executables as nodes.

Each machine is a forked process, so it has its own modules, and a crash is a real kill. In that process, `runtime`
replaces sockets, clocks, threads and randomness. One process runs at a time: the simulator sends it an event, and it
replies with its effects when all its threads wait.
"""
