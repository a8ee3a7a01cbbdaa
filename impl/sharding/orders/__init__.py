"""An order store with range-based sharding by user ID."""
