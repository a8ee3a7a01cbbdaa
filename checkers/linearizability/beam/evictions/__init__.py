"""An order for a cache that evicts.

Most operations need no place of their own. A get that found a value can stand next to any use of that value while it is open; one that
found nothing, wherever its key is gone; and a put with all its gets, right before another put of its key. So only a few are *done*, and
only when something is due. A guess is what the cache holds after them.
"""

from .beam import sweep_cache
from .order import order_of
from .timetable import Timetable, timetable_of

__all__ = ("Timetable", "order_of", "sweep_cache", "timetable_of")
