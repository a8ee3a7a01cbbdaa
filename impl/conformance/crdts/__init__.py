"""The base classes of adapters for CRDT libraries."""
