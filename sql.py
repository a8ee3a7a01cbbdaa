"""The client of `upheld sql`, for running its transactions under faults.

See docs/reference/sql.md.
"""

from __future__ import annotations

from .harness.sql.client import Aborted, CommitUnknown, SqlClient

__all__ = ["Aborted", "CommitUnknown", "SqlClient"]
