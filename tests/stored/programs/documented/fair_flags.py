from upheld.specs.protocols import Specification, action, put, weak_fairness


@weak_fairness("set_flag", per="process")
class Flags:
    """Each process eventually sets its flag."""

    processes = range(2)

    def initial(self) -> tuple[bool, ...]:
        return (False, False)

    @action("processes")
    def set_flag(self, state: tuple[bool, ...], process: int) -> tuple[bool, ...]:
        return put(state, process, True)


SPEC = Specification(name="flags", protocol=Flags)
