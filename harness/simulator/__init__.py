"""The deterministic simulator: virtual time, a network, machines, disks, clocks and clients. See `run.run_plan`."""
