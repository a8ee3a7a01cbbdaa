"""One long-lived program that hosts the nodes or replicas of a conformance suite (see `docs/languages.md`).

`inspection` reads the stacks of Go nodes. It uses a second build of the program, which has the same schedule.

See docs/reference/conform.md.
"""
