"""The code that runs inside a machine's process. It imports only the standard library, and never undoes a patch."""
