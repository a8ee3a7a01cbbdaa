"""The sources of behaviors: Python specifications, ITF traces and TLC graphs."""
