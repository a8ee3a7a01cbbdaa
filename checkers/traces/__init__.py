"""Is what a program logged a behaviour of a protocol? Each line must be a step of it, and show what the protocol says then."""

from .judge import judged
from .mapping import LogMap
from .validate import Validator, proves, validate

__all__ = ["LogMap", "Validator", "judged", "proves", "validate"]
