"""JSON formats: upheld's own JSON Lines, JSON arrays, and a reader for sequences of objects."""
