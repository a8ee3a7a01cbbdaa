"""A product catalog in which one primary accepts writes and the replicas serve reads."""
