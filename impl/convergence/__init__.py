"""Eventually consistent systems, whose replicas may diverge and must converge."""
