"""The connections to a user's driver, which is a Python object or a process."""
