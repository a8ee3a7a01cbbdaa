"""The server in threaded.c, as a service."""

from c_client import describe

SERVICE = describe("./threaded")
