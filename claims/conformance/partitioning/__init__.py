"""The suite for a partitioning function, such as a consistent hash ring.

The function never runs in upheld's own process, whose hash seed is arbitrary. Each of the two simulated nodes is a child
process with a fixed hash seed (`processes`), so a function that depends on it is refuted by a run that replays exactly.

See docs/reference/conform.md.
"""
