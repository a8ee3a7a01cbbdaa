"""The account of a run of a service: its operations, faults, output and traffic in the order of time."""
