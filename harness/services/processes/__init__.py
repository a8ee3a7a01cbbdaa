"""The simulator's handles on the real processes of a run, and on what they print."""
