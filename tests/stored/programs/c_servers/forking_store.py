"""The server in forking.c, as a service."""

from c_client import describe

SERVICE = describe("./forking")
