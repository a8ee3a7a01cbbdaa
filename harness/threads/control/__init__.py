"""Control over threads, tasks, locks and time, which makes a run a function of its plan."""
