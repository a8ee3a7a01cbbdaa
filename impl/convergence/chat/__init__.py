"""A distributed chat with vector clocks."""
