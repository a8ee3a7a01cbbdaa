"""A distributed cache with hash-based sharding (`DistributedCache`)."""
