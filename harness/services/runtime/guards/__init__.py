"""Keeps a Python program and its C code from leaving the simulation."""
