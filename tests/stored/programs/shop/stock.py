"""An object that breaks its invariant if threads share it."""


class Stock:
    def __init__(self) -> None:
        self._left = 1

    def take(self) -> None:
        if self._left > 0:
            self._left -= 1


def is_not_oversold(stock: Stock) -> bool:
    return stock._left >= 0
