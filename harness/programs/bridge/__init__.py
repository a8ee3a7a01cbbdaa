"""One long-lived program that hosts the nodes or replicas of a conformance suite (see `docs/languages.md`).

Errors show the event and the program's standard error, with a command that repeats the run or the first effect in which
two runs differ. A plan records the command, and a digest of the files in it, but not of those that a script loads.
"""
