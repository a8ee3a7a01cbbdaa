// A bounded job queue. A worker claims the oldest job, and then finishes it or puts it back at the front.
module jobs {
  const WORKERS: Set[str]
  const JOBS: Set[int]

  var capacity: int
  var waiting: List[int]
  var running: str -> int
  var done: Set[int]

  def without(worker) = running.keys().exclude(Set(worker)).mapBy(w => running.get(w))

  action init = {
    nondet limit = 1.to(2).oneOf()
    all { capacity' = limit, waiting' = [], running' = Map(), done' = Set() }
  }

  action submit(job) = all {
    not(done.contains(job)),
    waiting.indices().forall(i => waiting[i] != job),
    running.keys().forall(w => running.get(w) != job),
    waiting.length() < capacity,
    waiting' = waiting.append(job),
    capacity' = capacity, running' = running, done' = done,
  }

  action claim(worker) = all {
    not(running.keys().contains(worker)),
    waiting.length() > 0,
    running' = running.put(worker, waiting.head()),
    waiting' = waiting.tail(),
    capacity' = capacity, done' = done,
  }

  action finish(worker) = all {
    running.keys().contains(worker),
    done' = done.union(Set(running.get(worker))),
    running' = without(worker),
    capacity' = capacity, waiting' = waiting,
  }

  action release(worker) = all {
    running.keys().contains(worker),
    waiting' = [running.get(worker)].concat(waiting),
    running' = without(worker),
    capacity' = capacity, done' = done,
  }

  action step = {
    nondet job = JOBS.oneOf()
    nondet worker = WORKERS.oneOf()
    any { submit(job), claim(worker), finish(worker), release(worker) }
  }
}

module main {
  import jobs(WORKERS = Set("w1", "w2"), JOBS = Set(1, 2, 3)).*
}
