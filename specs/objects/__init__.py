"""Sequential specifications of shared objects, one file per object. A new model needs only a line in `registry.py`."""

from .append_list import AppendList
from .grow_only_map import GrowOnlyMap
from .one_value import OneValue
from .registry import MODELS, Guess, guess_model, model_named
lazy from .bag import Bag, PriorityQueue
lazy from .bank import Bank
lazy from .bounded_queue import BlockingQueue, BoundedQueue
lazy from .cas_register import CasRegister
lazy from .counter import Counter
lazy from .deque import Deque
lazy from .element_set import ElementSet
lazy from .kv import KeyValue
lazy from .list_append import ListAppend
lazy from .log import Log
lazy from .lossy_map import LossyMap
lazy from .lru_cache import LruCache
lazy from .multi_register import MultiRegister
lazy from .multiset import Multiset
lazy from .mutex import FencedMutex, Mutex, OwnedMutex, ReentrantMutex
lazy from .queue import Queue, Stack
lazy from .register import Register
lazy from .relaxed_queue import RelaxedQueue
lazy from .rw_register import ReadWriteRegister
lazy from .semaphore import Semaphore
lazy from .unique_ids import UniqueIds
lazy from .versioned_kv import VersionedKeyValue
lazy from .versioned_register import VersionedRegister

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
