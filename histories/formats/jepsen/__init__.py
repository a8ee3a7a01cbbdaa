"""Jepsen's formats: EDN, JSON and log output, and the related key-value logs."""
