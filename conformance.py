"""What an implementation needs for a conformance suite: `Implementation`, client protocols and typed notes."""

from __future__ import annotations

from .claims.conformance.implementation import Implementation
from .impl.conformance.crdts.adapter import (
    CounterAdapter,
    CrdtAdapter,
    ListAdapter,
    MapAdapter,
    MultiValueRegisterAdapter,
    RegisterAdapter,
    SetAdapter,
    TextAdapter,
)
from .impl.conformance.store import Cas, Delete, Get, KeyValueClient, Put, Redirect, Result
from .impl.node import MS, SECOND

__all__ = [
    "MS",
    "SECOND",
    "Cas",
    "CounterAdapter",
    "CrdtAdapter",
    "Delete",
    "Get",
    "Implementation",
    "KeyValueClient",
    "ListAdapter",
    "MapAdapter",
    "MultiValueRegisterAdapter",
    "Put",
    "Redirect",
    "RegisterAdapter",
    "Result",
    "SetAdapter",
    "TextAdapter",
]
