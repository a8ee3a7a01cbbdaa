"""Explanations of non-linearizable histories: shrinking to a minimal counterexample, and describing it."""
