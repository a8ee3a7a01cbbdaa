"""One long-lived program that hosts the nodes or replicas of a conformance suite (see `docs/languages.md`).

See docs/reference/conform.md.
"""
