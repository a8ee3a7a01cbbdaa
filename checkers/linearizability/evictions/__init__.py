"""An order for a cache that evicts, among more clients than a search or a repair can take. It finds orders, and refutes nothing.

Most operations need no place of their own. A get that found a value can stand next to any use of that value while it is open; one that
found nothing, wherever its key is gone; and a put with all its gets, right before another put of its key. So only a few are *done*, and
only when something is due. A *guess* is what the cache holds after them. The guesses with the least *risk* are carried from end to end:
a beam search. Where none is left, it goes back, and carries more.
"""

from .beam import Swept, sweep
from .order import order_of
from .timetable import Timetable, timetable_of

__all__ = ("Swept", "Timetable", "order_of", "sweep", "timetable_of")
