"""Campaigns: run one system with many seeds, in one or more processes, check each run and save the failures."""
