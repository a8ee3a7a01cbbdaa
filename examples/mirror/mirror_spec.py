"""The specification of a primary with one backup. It tracks only version numbers.

    upheld spec explore examples/mirror/mirror_spec.py

The bound `writes` applies only to model checking. A validated run may write any number of versions.
"""

from upheld.specs.protocols import Immutable, Specification, action, invariant, replace


class State(Immutable):
    """The newest version at each stage."""

    written: int = 0  # the newest version on the primary
    copied: int = 0  # the version on the backup
    answered: int = 0  # the newest version that a client was told is safe


class Mirror:
    """A write is answered only after the backup has it, or a newer one."""

    def __init__(self, writes: int = 3) -> None:
        self.versions = range(1, writes + 1)

    def initial(self) -> State:
        return State()

    def within(self, state: State) -> bool:
        return state.written <= len(self.versions)

    @action()
    def write(self, state: State) -> State:
        return replace(state, written=state.written + 1)

    @action("versions")
    def copy(self, state: State, version: int) -> State | None:
        if not state.copied <= version <= state.written:
            return None
        return replace(state, copied=version)

    @action("versions")
    def answer(self, state: State, version: int) -> State | None:
        if version > state.copied:
            return None
        return replace(state, answered=max(state.answered, version))

    @invariant
    def backup_is_current(self, state: State) -> bool:
        """The backup has every answered write, or a newer one."""
        return state.copied >= state.answered


SPEC = Specification(name="mirror", protocol=Mirror)
