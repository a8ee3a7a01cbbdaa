"""Lets a machine act as the kernel of any x86-64 executable. `runtime.linux` supplies its files, sockets and memory.

The simulator starts `stub.c`, an empty process whose seccomp filter turns each system call into a signal. `loader` maps
the program into that process. The stub answers the clocks, which `vdso` reaches without a trap. Its signal handler
forwards all other calls to `server`.

A process has one real thread, so Linux schedules nothing. A thread of the program is a copy of the registers that Linux
saved for the handler (`frames`), and the machine switches threads by replacing them. It can do that only in a call, so
the code between two calls is atomic. `fork` is real, but the processes take turns like threads.

`tasks` has the state of the threads and processes, and `scheduling` lets the seed choose among them. `processes`,
`programs`, `shared_memory`, `signals`, `delivery`, `futexes`, `clocks` and `attributes` register system calls.
`failures` explains ends and hangs, and `checksum` serves the determinism check.
"""
