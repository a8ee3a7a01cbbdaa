"""A system that upheld finds because it is installed."""

from __future__ import annotations

from dataclasses import replace

from lamp import CLAIMS as OF_LAMPS
from lamp import SYSTEM as LAMP

SYSTEM = replace(LAMP, name="bulb")
CLAIMS = (replace(OF_LAMPS[0], id="bulb.linearizable", by=replace(OF_LAMPS[0].by, system="bulb")),)
