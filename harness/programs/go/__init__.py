"""Builds a Go package with a patched runtime, so that it runs in virtual time."""
