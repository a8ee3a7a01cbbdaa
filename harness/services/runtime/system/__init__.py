"""The clocks, random numbers, threads, signals and standard streams of a Python program."""
