"""Scripts: tests that drive a simulated cluster step by step. See `cluster.SimulatedCluster`."""
