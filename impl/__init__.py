"""Systems under test. They do not import the specifications or checkers that they are tested with.

A system has up to three variants. `reference` is a correct implementation. `as_written` ports the code of "the guide",
an introductory text on distributed systems with examples in Go, including its bugs. `as_meant` is that code with its
Go-specific mistakes fixed. A docstring that consists of a name in backticks gives the Go code that it ports.

See docs/reference/run.md.
"""
