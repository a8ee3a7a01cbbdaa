"""Runs clients of a real system in uncontrolled threads, for `exercise`, `live` and `sql`."""
