"""Model-based testing: plays the behaviors of a specification against an implementation, and compares their states."""
