"""Code that differs between Linux, macOS and Windows. It imports nothing else from upheld.

Outside Linux, `--memory` is checked ten times a second. On macOS it counts only resident memory. On Windows:

- A call of a Python driver that exceeds `--step-timeout` fails, but keeps running.
- A time limit waits for a blocking call in a specification, trace mapping, model or inline node.
- `runs/latest` is a file that holds a path, as on any file system without symbolic links. Only upheld's commands follow
  it.
- Printed commands suit cmd.exe and, where possible, PowerShell 7.3. upheld expands `*` and `?` in file arguments.
- `spec explore --jobs` uses one process.
- In an encoding such as cp1252, symbols become ASCII and other characters are escaped, even in printed commands.
  `PYTHONUTF8=1` keeps them.
"""
