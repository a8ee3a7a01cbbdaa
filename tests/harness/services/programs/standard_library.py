"""Each action is a function that uses threads, clocks or randomness."""

import asyncio
import datetime as dt
import os
import pickle
import queue
import random
import secrets
import socket
import threading
import time
import uuid
from concurrent.futures import Future, ThreadPoolExecutor, _base, wait
from pathlib import Path
from time import monotonic
from types import SimpleNamespace

CALLS = []


def count_calls():
    CALLS.append(None)
    queue.calls = getattr(queue, "calls", 0) + 1
    return len(CALLS), queue.calls


def has_old_hash():
    return hash(os.makedirs) > 1_000_000  # not a serial number


def load_average():
    return os.getloadavg()


def clocks():
    class Holder:
        clock = time.time

    def read():
        now = dt.datetime.now(dt.UTC).timestamp()
        return now, Holder().clock(), monotonic(), time.perf_counter_ns() / 1e9, time.mktime(time.localtime())

    before = read()
    time.sleep(100)
    assert pickle.loads(pickle.dumps(time.time)) is time.time
    return (
        [round(new - old) for new, old in zip(read(), before, strict=True)],
        time.strftime("%Y"),
        dt.date.today().year,  # noqa: DTZ011
    )


def randomness():
    drawn = random.random(), random.Random().random(), random.SystemRandom().random(), os.getpid()
    random.seed()
    return *drawn, random.random(), os.urandom(8).hex(), secrets.token_hex(), str(uuid.uuid4()), str(uuid.uuid1())


def strings():
    return list(set("abcdefghij"))


def objects():
    class Item:
        def __init__(self, number):
            self.number = number

    with ThreadPoolExecutor() as pool:
        done = wait([pool.submit(int, number) for number in range(20)]).done
    return [each.number for each in set(map(Item, range(20)))], [each.result() for each in done]


def futures_in_lock_order():
    futures = [Future() for _ in range(20)]
    numbers = {each: number for number, each in enumerate(futures[::2] + futures[1::2])}
    return [numbers[each] for each in _base._AcquireFutures(futures).futures]


def tasks():
    async def main():
        started = [asyncio.create_task(asyncio.to_thread(int, number)) for number in range(20)]
        assert isinstance(started[0], asyncio.Future)
        return [each.result() for each in (await asyncio.wait(started))[0]]

    return asyncio.run(main())


def callables():
    class Listener:
        def __init__(self, number):
            self.number = number

        def call(self):
            return self.number

    async def main():
        return [await each for each in asyncio.as_completed([asyncio.sleep(0, number) for number in range(40)])]

    listeners = {*(Listener(number).call for number in range(40)), *((lambda n=n: n) for n in range(40))}
    return [each() for each in listeners], asyncio.run(main())


def sockets():
    numbers = {socket.socket(): number for number in range(40)}
    return [numbers[each] for each in set(numbers)]


def threads():
    order, lock, local, barrier = [], threading.RLock(), threading.local(), threading.Barrier(4)

    def work(number):
        local.number = number
        barrier.wait()
        with lock, lock:
            order.append(local.number)

    started = [threading.Thread(target=work, args=[number]) for number in range(4)]
    for each in started:
        each.start()
    for each in started:
        each.join()
    assert threading.enumerate() == [threading.main_thread()] == [threading.current_thread()]
    return order


def seek_and_write():
    """Let two threads write at their own offset of one open file, without a lock."""

    def write(offset):
        file.seek(offset)
        file.write(b"%d" % offset)

    with Path("a").open("w+b") as file, ThreadPoolExecutor() as pool:
        for _ in range(20):
            file.truncate(0)
            list(pool.map(write, [0, 1]))
            file.seek(0)
            if file.read() != b"01":
                return "overlapped"
    return "in order"


def spin():
    event, before = threading.Event(), monotonic()
    threading.Timer(2, event.set).start()
    while not event.is_set():
        pass
    return round(monotonic() - before)


def fail_in_thread():
    thread = threading.Thread(target=lambda: {}["key"])
    thread.start()
    thread.join()


def block():
    queue.SimpleQueue().get()


def not_json():
    return b"3"


def start(machine):
    count_calls()
    if action := machine.settings.get("at_start"):
        raise SystemExit(globals()[action]())


SERVICE = SimpleNamespace(start=start, connect=None, perform=lambda _, call: globals()[call.action](), definite=())
