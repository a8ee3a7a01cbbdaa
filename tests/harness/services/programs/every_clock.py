"""Every way to read the time. The module is also a service, whose only action is `read_all`."""

# ruff: noqa: DTZ002, DTZ003, DTZ005, DTZ011  # naive times are under test

import datetime as dt
import pickle
import time
from collections import defaultdict, namedtuple
from dataclasses import dataclass, field
from datetime import UTC, date
from datetime import datetime as Aliased  # noqa: N812
from functools import partial
from time import time_ns as imported
from types import SimpleNamespace

now = Aliased.now
PATTERN = "%a %b %d %H:%M:%S %Y"


class Subclass(Aliased):
    pass


@dataclass
class Entry:
    naive: Aliased = field(default_factory=Aliased.now)
    aware: Aliased = field(default_factory=partial(Subclass.now, UTC))
    seconds: float = field(default_factory=time.time)


class Timer:
    static = staticmethod(time.time)

    def __init__(self, clock):
        self.clock = clock


TIMER = Timer(time.time)


def by_default(clock=Aliased.now):
    return clock()


def by_keyword(*, clock=time.time):
    return clock()


Settings = namedtuple("Settings", "clock")  # noqa: PYI024
SETTINGS, CLOCKS, STAMPS = Settings(time.time), [(Aliased.now,)], defaultdict(time.time)

WALL = {
    "time": lambda: time.time(),  # noqa: PLW0108  # looked up at the call
    "time_ns": lambda: time.time_ns() / 1e9,
    "gmtime": lambda: Aliased(*time.gmtime()[:6], tzinfo=UTC),
    "localtime": lambda: time.mktime(time.localtime(None)),
    "ctime": lambda: time.mktime(time.strptime(time.ctime(), PATTERN)),
    "asctime": lambda: time.mktime(time.strptime(time.asctime(), PATTERN)),
    "strftime": lambda: time.mktime(time.strptime(time.strftime(PATTERN), PATTERN)),
    "datetime.now": lambda: dt.datetime.now(),  # noqa: PLW0108  # as above
    "datetime.now with a zone": lambda: Aliased.now(tz=dt.timezone(dt.timedelta(hours=5))),
    "datetime.utcnow": lambda: Aliased.utcnow().replace(tzinfo=UTC),
    "datetime.today": lambda: Aliased.today(),  # noqa: PLW0108  # as above
    "date.today": lambda: Aliased.combine(date.today(), dt.time()),
    "subclass": lambda: Subclass.now(UTC),
    "imported function": lambda: imported() / 1e9,
    "saved method": lambda: now(UTC),
    "value in a dict": Aliased.now,
    "default argument": by_default,
    "default keyword argument": by_keyword,
    "default_factory": lambda: Entry(aware=None, seconds=0).naive,
    "partial as default_factory": lambda: Entry(naive=None, seconds=0).aware,
    "time.time as default_factory": lambda: Entry(naive=None, aware=None).seconds,
    "named tuple": lambda: SETTINGS.clock(),  # noqa: PLW0108  # as above
    "tuple in a list": lambda: CLOCKS[0][0](),  # noqa: PLW0108  # as above
    "argument of a partial": partial(by_default, time.time),
    "defaultdict": lambda: STAMPS.default_factory(),  # noqa: PLW0108  # as above
    "staticmethod": lambda: Timer.static(),  # noqa: PLW0108  # as above
    "attribute": lambda: TIMER.clock(),  # noqa: PLW0108  # as above
}
MONOTONIC = {
    name + unit: lambda name=name + unit, divisor=divisor: getattr(time, name)() / divisor
    for name in ("monotonic", "perf_counter", "process_time", "thread_time")
    for unit, divisor in (("", 1), ("_ns", 1e9))
}
if hasattr(time, "clock_gettime"):
    WALL["clock_gettime"] = lambda: time.clock_gettime(time.CLOCK_REALTIME)
    MONOTONIC["clock_gettime_ns"] = lambda: time.clock_gettime_ns(time.CLOCK_MONOTONIC) / 1e9


def read_all():
    """Return each reading in seconds."""
    moment = Subclass.now(UTC)
    assert type(moment) is Subclass
    assert type(pickle.loads(pickle.dumps(Aliased.now()))) is dt.datetime
    assert time.gmtime(0).tm_year == 1970
    readings = {name: read() for name, read in (WALL | MONOTONIC).items()}
    return {name: each.timestamp() if isinstance(each, Aliased) else each for name, each in readings.items()}


SERVICE = SimpleNamespace(start=lambda _: None, connect=None, perform=lambda *_: read_all(), definite=())
