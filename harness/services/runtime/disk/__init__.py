"""The files of a machine: watches their changes and syncs, also those of SQLite."""
