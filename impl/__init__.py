"""Systems under test. They do not import the specifications or checkers that they are tested with.

A system has up to three variants. `reference` is a correct implementation. `as_written` ports the code of "the guide",
an introductory text on distributed systems with examples in Go, including its bugs. `as_meant` is that code with its
Go-specific mistakes fixed. A docstring that consists of a name in backticks gives the Go code that it ports.

The Go examples run in one process. The ports distribute them as follows:

- A struct that represents a machine becomes a node. Access to another machine's memory becomes a message, which can be
  lost, delayed or duplicated.
- The object that coordinates the machines runs on the client side. Each client has its own, or all share one (`front`
  in a plan).
- `go f()` starts a task that is not ordered, retried or awaited. A panic in it crashes its process.
- A mutex protects only one machine. `range` over a slice of structs yields copies, whose mutexes protect nothing.
- Nothing is on disk unless the code writes it there.

Once a corpus plan has refuted a variant other than the reference, `upheld verify` gives its other claims only half of
the default runs. `--runs N` applies to all variants alike.
"""
