"""Systems under test. They do not import the specifications or checkers that they are tested with.

The `as_written` modules port the code of "the guide", an introductory text on distributed systems with examples in Go.
"""
