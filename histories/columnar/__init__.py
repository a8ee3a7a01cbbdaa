"""Columnar storage of events, and the algorithms on it: pairing, real-time order, paging and external sorting."""
