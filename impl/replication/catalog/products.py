"""The catalog's state machine: products by ID, with an inverted index of the words in their names."""

from __future__ import annotations

from typing import Any

from ...consensus.machine import StateMachine
from ...consensus.messages import Command, StoreImage
from ...node import Value
from .messages import NOT_FOUND, Product, ProductRow


class Products(StateMachine):
    """The product state machine.

    `add` inserts or replaces a product. `update` takes a product in which None marks the unchanged fields.
    """

    def __init__(self, sessions_max: int) -> None:
        super().__init__(sessions_max)
        self.index: dict[str, set[Value]] = {}

    def is_valid(self, action: str, argument: Value) -> bool:
        """Return whether the command is valid. `add` requires all fields."""
        match argument:
            case (str(), int(), int()):
                return action in {"add", "update"}
            case (str() | None, int() | None, int() | None):
                return action == "update"
        return action == "remove"

    def load(self, image: StoreImage) -> None:
        """Restore a snapshot and rebuild the index."""
        super().load(image)
        self.index = {}
        for key, product in self.data.items():
            self.add_to_index(key, product)

    # --- reads

    def get(self, key: Value) -> Value:
        return self.data.get(key)

    def search(self, word: Value) -> tuple[ProductRow, ...]:
        """Return the products whose names contain the word, ignoring case, sorted by ID."""
        keys = self.index.get(str(word).lower(), ())
        return tuple(listed for listed in self.listing() if listed[0] in keys)

    def listing(self) -> tuple[ProductRow, ...]:
        """Return all products sorted by ID, so that equal catalogs give equal results."""
        products: dict[Any, Any] = self.data
        return tuple((key, *products[key]) for key in sorted(products))

    # --- writes

    def execute(self, command: Command) -> Value:
        """Execute a command. Return `NOT_FOUND` if it needs a product that does not exist, and None otherwise."""
        key, changes = command.key, command.argument
        product = self.data.pop(key, None)
        if product is not None:
            self.remove_from_index(key, product)
        elif command.action != "add":
            return self.missing_result()
        if command.action != "remove":
            self.data[key] = changes if product is None else apply_changes(product, changes)
            self.add_to_index(key, self.data[key])
        return None

    def missing_result(self) -> Value:
        """Return the result of a command on a missing product."""
        return NOT_FOUND

    # --- the index

    def add_to_index(self, key: Value, product: Any) -> None:
        for word in product[0].lower().split():
            self.index.setdefault(word, set()).add(key)

    def remove_from_index(self, key: Value, product: Any) -> None:
        for word in product[0].lower().split():
            self.index[word].discard(key)


def apply_changes(product: Any, changes: Any) -> Product:
    """Return the product with the changes applied. None leaves a field unchanged."""
    name, price, stock = (old if new is None else new for old, new in zip(product, changes, strict=True))
    return name, price, stock
