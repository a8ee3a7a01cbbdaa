"""Lets a machine act as the operating system of a Go server.

The server is a second process, on the hosting runtime of `programs.go`, which has virtual time and one thread. It
forwards each system call here, where the call uses the sockets and files that a Python program would. Both kinds of
program therefore share one model of the network and of the disk. The server itself can open nothing (`confinement`).

`server` has the main loop, and `process` the protocol. The other modules each register a group of system calls.
"""
