"""Sequential specifications of shared objects, one file per object. A new model needs only a line in `registry.py`."""

from typing import TYPE_CHECKING, Any

from .append_list import AppendList
from .grow_only_map import GrowOnlyMap
from .one_value import OneValue
from .registry import MODELS, Guess, guess_model, model_named

if TYPE_CHECKING:
    from .bag import Bag, PriorityQueue
    from .bank import Bank
    from .bounded_queue import BlockingQueue, BoundedQueue
    from .cas_register import CasRegister
    from .counter import Counter
    from .deque import Deque
    from .element_set import ElementSet
    from .kv import KeyValue
    from .list_append import ListAppend
    from .log import Log
    from .lossy_map import LossyMap
    from .lru_cache import LruCache
    from .multi_register import MultiRegister
    from .multiset import Multiset
    from .mutex import FencedMutex, Mutex, OwnedMutex, ReentrantMutex
    from .queue import Queue, Stack
    from .register import Register
    from .relaxed_queue import RelaxedQueue
    from .rw_register import ReadWriteRegister
    from .semaphore import Semaphore
    from .unique_ids import UniqueIds
    from .versioned_kv import VersionedKeyValue
    from .versioned_register import VersionedRegister

__all__ = [
    "MODELS",
    "AppendList",
    "Bag",
    "Bank",
    "BlockingQueue",
    "BoundedQueue",
    "CasRegister",
    "Counter",
    "Deque",
    "ElementSet",
    "FencedMutex",
    "GrowOnlyMap",
    "Guess",
    "KeyValue",
    "ListAppend",
    "Log",
    "LossyMap",
    "LruCache",
    "MultiRegister",
    "Multiset",
    "Mutex",
    "OneValue",
    "OwnedMutex",
    "PriorityQueue",
    "Queue",
    "ReadWriteRegister",
    "ReentrantMutex",
    "Register",
    "RelaxedQueue",
    "Semaphore",
    "Stack",
    "UniqueIds",
    "VersionedKeyValue",
    "VersionedRegister",
    "guess_model",
    "model_named",
]


def __getattr__(name: str) -> Any:
    """Import the class of a registered model on first use."""
    for model in MODELS.values() if name in __all__ else ():
        if model.__name__ == name:
            return model
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
