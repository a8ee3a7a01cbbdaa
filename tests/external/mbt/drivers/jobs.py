"""A job queue and its driver. The environment variable JOBS_BUG plants a bug."""

from __future__ import annotations

import os
from collections import deque

from upheld.model_based import Refused


class JobQueue:
    def __init__(self, capacity, bug):
        self.capacity, self.bug = capacity, bug
        self.waiting, self.running, self.done = deque(), {}, set()

    def submit(self, job):
        used = len(self.waiting) + (len(self.running) if self.bug == "counts-running-jobs" else 0)
        if used >= self.capacity:
            return False
        self.waiting.append(job)
        return True

    def claim(self, worker):
        self.running[worker] = self.waiting.popleft()

    def finish(self, worker):
        job = self.running.pop(worker)
        if self.bug == "forgets-earlier-jobs":
            self.done.clear()
        self.done.add(job)

    def release(self, worker):
        job = self.running.pop(worker)
        if self.bug == "releases-to-the-back":
            self.waiting.append(job)
        else:
            self.waiting.appendleft(job)


class Driver:
    def __init__(self, capacity=None, limit=None):  # TLC gives the variable, and Quint the pick of `init`
        self.queue = JobQueue(capacity or limit, os.environ["JOBS_BUG"])

    def submit(self, job):
        if not self.queue.submit(job):
            raise Refused("the queue is full")

    def claim(self, worker):
        self.queue.claim(worker)

    def finish(self, worker):
        self.queue.finish(worker)

    def release(self, worker):
        self.queue.release(worker)

    def state(self):
        queue = self.queue
        return {"capacity": queue.capacity, "waiting": queue.waiting, "running": queue.running, "done": queue.done}
