"""Directory-based sharding: any key may be on any node, and a directory records its owner."""
