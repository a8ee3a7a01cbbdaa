"""Checks with abi3audit that a wheel uses only the stable ABI that its tag promises. cibuildwheel runs it.

    python tests/audit_wheel.py WHEEL

abi3audit 0.0.26 takes every global symbol that begins with `Py` for a use of Python's API, except `PyInit_*`. Since
Python 3.15 an extension also defines the entry point `PyModExport_*` (PEP 793). This script accepts that one symbol.
"""

import json
import subprocess
import sys


def find_violations(report: dict) -> list[str]:
    """Return the violations in abi3audit's report on one wheel."""
    libraries = [library for spec in report["specs"].values() for library in spec["wheel"]]
    if not libraries:
        return ["no library was audited"]
    violations = []
    for library in libraries:
        name = library["name"]
        result = library["result"]
        entry_point = f"PyModExport_{name.partition('.')[0]}"
        unstable = sorted(set(result["non_abi3_symbols"]) - {entry_point})
        violations += [f"{name}: {symbol} is not in the stable ABI" for symbol in unstable]
        for symbol, version in result["future_abi3_objects"].items():
            violations.append(f"{name}: {symbol} needs Python {version}, but the tag promises {result['baseline']}")
    return violations


def main(wheel: str) -> str | None:
    """Return the error message, or None if the wheel passes."""
    command = [sys.executable, "-m", "abi3audit", "--strict", "--report", wheel]
    audit = subprocess.run(command, capture_output=True, encoding="utf-8", errors="replace", check=False)
    if not audit.stdout:
        return f"abi3audit could not audit {wheel}:\n{audit.stderr}"
    return "\n".join(find_violations(json.loads(audit.stdout))) or None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
