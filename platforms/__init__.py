"""Code that differs between Linux, macOS and Windows. It imports nothing else from upheld.

See docs/reference/run.md.
"""
