from upheld.specs.protocols import Immutable, Specification, action, put


class State(Immutable):
    balances: tuple[int, ...]


class Bank:
    def __init__(self, accounts: int = 2) -> None:
        self.accounts = range(accounts)
        self.amounts = (1, 2)

    def initial(self) -> State:
        return State((0,) * len(self.accounts))

    @action("accounts", "amounts")
    def deposit(self, state: State, account: int, amount: int) -> State | None:
        balance = state.balances[account] + amount
        return State(put(state.balances, account, balance)) if balance <= 3 else None

    @action("accounts", "accounts")
    def sweep(self, state: State, source: int, target: int) -> State | None:
        """Move all coins of one account to another."""
        emptied = put(state.balances, source, 0)
        balance = emptied[target] + state.balances[source]
        return State(put(emptied, target, balance)) if balance <= 3 else None


SPEC = Specification(name="bank", protocol=Bank)
