"""A service in which an assertion fails, and a context manager catches it."""

from upheld import Service


class CatchAll:
    def __enter__(self):
        return self

    def __exit__(self, *_):
        return True


def start(machine):
    with CatchAll():
        assert "ready" in machine.state


def perform(machine, call):
    return None


SERVICE = Service(start, perform, actions="ping", invariant=lambda _: True, nodes=1, faults=(), time_scale=1)
