"""Lets C code in a Python program, such as libpq, use the simulated sockets. This needs Linux on x86-64.

The C code must run in a thread of the program. Its calls reach the runtime in two ways:

- A seccomp filter traps its system calls on sockets, and the handlers of `linux` answer them (`sockets`).
- Clocks, name lookups and OpenSSL are functions that no filter can stop. In the libraries of known drivers, they are
  replaced (`functions`) in the table of imported symbols (`shared_objects`).

Any other library may open a socket only if it imports none of these functions, because its runs would not repeat.

Both ways call Python on top of the C code's stack (`callbacks`). A call therefore waits in the scheduler like any
other, and reports and the debugger find the program's line below it.
"""
