"""What the main thread of a machine does, as a node, a client, the admin or the observer; see `main_thread`."""
