"""Tools for users' test suites: a pytest plugin, Hypothesis strategies and contract tests."""

__all__: list[str] = []
