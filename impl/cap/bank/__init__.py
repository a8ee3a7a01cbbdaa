"""A bank whose accounts are replicated on every node."""
