"""Loading histories: reading options, directory scans, growing files, and histories larger than memory."""
