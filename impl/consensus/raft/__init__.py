"""Raft, and a key-value store replicated with it.

Section and figure numbers refer to the extended Raft paper, and "thesis" to Ongaro's thesis; `messages` cites both.
"""
