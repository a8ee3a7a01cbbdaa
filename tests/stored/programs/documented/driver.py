class Ledger:
    def __init__(self, size):
        self.coins = [0] * size

    def add(self, account, amount):
        self.coins[account] += amount

    def move_all(self, source, target):
        self.coins[target] += self.coins[source]
        self.coins[source] = 0


class Driver:
    def __init__(self):
        self.ledger = Ledger(2)

    def deposit(self, account, amount):
        self.ledger.add(account, amount)

    def sweep(self, source, target):
        self.ledger.move_all(source, target)

    def state(self):
        return {"balances": self.ledger.coins}
