"""Checking histories of stores with revisions, versions or ETags.

`check.py` checks `versioned-kv` in the order of its revisions. `recorded.py` translates histories that keep versions in
extra fields, and `numberings.py` checks them under each plausible meaning of the numbers.
"""
