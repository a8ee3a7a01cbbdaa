"""Lets a machine act as the operating system of any x86-64 executable, with the files and sockets of `runtime.go`.

`stub.c` is an empty process with one thread, which forwards every system call. `loader` maps the program into it.
`tasks` and `signals` keep its threads as saved registers, `waits` has the calls that block, and `server` the main loop.
"""
