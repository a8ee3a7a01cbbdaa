"""The changes to libraries that a container's Python needs, both in the Python runtime and as an executable.

A real interpreter imports this package under its short name, so its modules import only each other and the
standard library.
"""

from __future__ import annotations

import os
from typing import Final

FOLDER: Final = "/upheld.site"
"""Where an executable sees the parent of this package."""

HOSTS_VARIABLE: Final = "UPHELD_STAND_INS"


def _customize() -> None:
    """Install the changes, and remove the variables that have led to this package."""
    from .import_hooks import adapt_modules  # noqa: PLC0415  # the fork server must not pay for it
    from .reloaders import list_reloader_adapters  # noqa: PLC0415

    hosts = os.environ.pop(HOSTS_VARIABLE).split()
    if own_path := os.environ.pop("PYTHONPATH").partition(os.pathsep)[2]:
        os.environ["PYTHONPATH"] = own_path

    def adapt_ssl(_: object) -> None:
        from .plain_tls import skip_handshakes  # noqa: PLC0415  # it imports ssl

        skip_handshakes(hosts)

    adapt_modules(list_reloader_adapters(lambda _: None) | ({"ssl": adapt_ssl} if hosts else {}))


if __name__ == "sitecustomize":
    _customize()
