"""Each action prints something."""
# ruff: noqa: T201

import asyncio
import logging
import os
import time
import warnings
from types import SimpleNamespace


def everything(machine):
    print("first", end=" ")
    print(object(), machine.folder)
    time.sleep(2)
    logging.getLogger("store").warning("logged")
    os.write(1, b"\x1b[31mred \xff\n")
    warnings.warn_explicit("old", UserWarning, "store.py", 1)
    os.write(2, b"unfinished")


def flood(_):
    print("x" * 2_000 + "\n" * 30_000)


def fail_in_callback(_):
    async def main():
        asyncio.get_running_loop().call_soon(lambda: 1 / 0)
        await asyncio.sleep(1)

    asyncio.run(main())


SERVICE = SimpleNamespace(
    start=id, connect=None, perform=lambda machine, call: globals()[call.action](machine), definite=()
)
