from upheld.specs.protocols import Immutable, Specification, action, invariant, put


class State(Immutable):
    is_free: bool
    seen_free: tuple[bool, ...]
    inside: tuple[bool, ...]


class Lock:
    """Processes look whether a lock is free, and then take it."""

    def __init__(self, processes: int = 2) -> None:
        self.processes = range(processes)

    def initial(self) -> State:
        nobody = (False,) * len(self.processes)
        return State(is_free=True, seen_free=nobody, inside=nobody)

    @action("processes")
    def look(self, state: State, process: int) -> State | None:
        if not state.is_free:
            return None
        return State(True, put(state.seen_free, process, True), state.inside)

    @action("processes")
    def enter(self, state: State, process: int) -> State | None:
        if not state.seen_free[process]:
            return None
        return State(False, put(state.seen_free, process, False), put(state.inside, process, True))

    @invariant
    def one_at_a_time(self, state: State) -> bool:
        """No two processes are inside."""
        return sum(state.inside) <= 1


SPEC = Specification(name="lock", protocol=Lock)
