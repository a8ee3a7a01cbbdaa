"""User profiles with multi-primary replication (`UserProfileSystem`)."""
