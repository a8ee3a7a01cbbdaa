"""The workloads and checkers that the suites for key-value stores share."""
