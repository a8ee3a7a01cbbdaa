"""The code that runs inside a machine's process. It imports no third-party library, and never undoes a patch."""
