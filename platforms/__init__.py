"""Code that differs between Linux, macOS and Windows. It imports nothing else from upheld.

- `paths` makes file names and saved paths portable.
- `terminal` replaces the symbols that the output cannot encode.
- `shell` quotes a command for the user, and splits one that the user typed.
- `pipes` connects to a child process, and `process_groups` ends it together with its descendants.
- `watchdog` times a wait for a process, without the delays of a busy machine.

See docs/reference/run.md.
"""
