"""Lets a container's launcher do the work of its only child process, so that this has source lines.

Processes share no globals, so a launcher with several children is refused. It then runs as an executable; see `refuse`.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from typing import Any, Final, NoReturn

from .core.errors import OR_AS_EXECUTABLE, refuse
from .core.link import LINK
from .core.patching import patch
from .site.sitecustomize.import_hooks import adapt_modules

ADVICE: Final = "a machine is one process, so start a single worker without that feature" + OR_AS_EXECUTABLE
GUNICORN_TICK_S: Final = 1.0
CELERY_PARENT_SIGNALS: Final = ("worker_ready", "heartbeat_sent", "task_received", "task_revoked", "task_rejected")


def _begin_substitute(worker: str) -> None:
    if threading.active_count() > 1:  # a fork would leave them behind
        refuse(f"a thread that starts before {worker}", ADVICE)
    LINK.emit("approximated", f"in {LINK.name}, {worker} ran in the process of its launcher")


def _adapt_gunicorn(module: Any) -> None:
    set_up = module.Arbiter.setup

    def check_and_set_up(arbiter: Any, app: Any) -> None:
        if app.cfg.workers > 1:
            refuse(f"gunicorn with {app.cfg.workers} workers", ADVICE)
        if app.cfg.max_requests:
            refuse("gunicorn with max_requests", ADVICE)
        set_up(arbiter, app)

    patch(module.Arbiter, setup=check_and_set_up, run=_run_gunicorn)


def _run_gunicorn(arbiter: Any) -> None:
    """Take the child's branch of gunicorn's own fork, which ends with an exit."""
    arbiter.start()
    _begin_substitute("gunicorn's only worker")
    arbiter.pid = os.getppid()  # a worker stops if it has another parent
    worker_class = arbiter.worker_class
    fork = os.fork

    def create_worker(*arguments: Any) -> Any:
        worker = worker_class(*arguments)
        threading.Thread(target=_enforce_timeout, args=(arbiter, worker), daemon=True).start()
        os.fork = become_child
        return worker

    def become_child() -> int:
        os.fork = fork
        return 0

    arbiter.worker_class = create_worker
    arbiter.spawn_worker()


def _enforce_timeout(arbiter: Any, worker: Any) -> NoReturn:
    while True:
        time.sleep(GUNICORN_TICK_S)
        if worker.booted:
            arbiter.WORKERS[os.getpid()] = worker
            arbiter.murder_workers()


def _adapt_celery(module: Any) -> None:
    initialize = module.Pool.__init__

    def choose_pool(step: Any, worker: Any, *arguments: Any, **options: Any) -> None:
        initialize(step, worker, *arguments, **options)
        if worker.pool_cls.__module__ == "celery.concurrency.prefork":
            _require_single_child(worker, has_beat=bool(options.get("beat")))
            _begin_substitute("Celery's only child")
            worker.pool_cls = _create_celery_pool()

    patch(module.Pool, __init__=choose_pool)


def _require_single_child(worker: Any, *, has_beat: bool) -> None:
    if worker.concurrency > 1 or worker.autoscale or has_beat:
        refuse("Celery with several child processes", ADVICE)
    if worker.max_tasks_per_child or worker.max_memory_per_child:
        refuse("Celery with limits on a child process", ADVICE)
    if any(each.time_limit or each.soft_time_limit for each in (worker, *worker.app.tasks.values())):
        refuse("Celery with time limits", ADVICE)
    for name in CELERY_PARENT_SIGNALS:
        if getattr(sys.modules["celery.signals"], name).receivers:
            refuse(f"a receiver of Celery's {name}, which runs in the parent,", ADVICE)


def _create_celery_pool() -> type:
    """Return a pool with a thread in place of the child, so that the main thread keeps talking to the broker."""
    threads: Any = __import__("celery.concurrency.thread", fromlist=["TaskPool"]).TaskPool
    signals = sys.modules["celery.signals"]
    set_handler = signal.signal

    def check_and_set_handler(*arguments: Any) -> Any:
        if threading.current_thread() is not threading.main_thread():  # in the child, a task has the main thread
            refuse("a signal handler in a Celery task", ADVICE)
        return set_handler(*arguments)

    def on_start(pool: Any) -> None:
        patch(signal, signal=check_and_set_handler)
        pool.executor.submit(signals.worker_process_init.send, sender=None)

    def on_apply(pool: Any, *arguments: Any, **options: Any) -> Any:
        if options.get("timeout") or options.get("soft_timeout"):
            refuse("a Celery task with a time limit", ADVICE)
        return threads.on_apply(pool, *arguments, **options)

    def on_stop(pool: Any) -> None:
        pool.executor.submit(signals.worker_process_shutdown.send, sender=None, pid=os.getpid(), exitcode=0).result()
        threads.on_stop(pool)

    return type("TaskPool", (threads,), {"on_start": on_start, "on_apply": on_apply, "on_stop": on_stop})


def _adapt_rq(module: Any) -> None:
    """Keep the real launcher. Each job has a new process, and no substitute could reset the state of libraries."""
    initialize = module.Worker.__init__

    def check_and_initialize(worker: Any, *arguments: Any, **options: Any) -> None:
        if type(worker).execute_job is module.Worker.execute_job:
            refuse("RQ's process for each job", ADVICE)
        initialize(worker, *arguments, **options)

    patch(module.Worker, __init__=check_and_initialize)


def _adapt_rq_command(module: Any) -> None:
    is_suspended = module.is_suspended

    def ask_quietly(connection: Any) -> Any:
        sends = LINK.sends
        answer = is_suspended(connection)
        LINK.sends = sends  # it has only read a key, so the program can still start again
        return answer

    patch(module, is_suspended=ask_quietly)


def substitute_workers() -> None:
    adapt_modules(
        {
            "gunicorn.arbiter": _adapt_gunicorn,
            "celery.worker.components": _adapt_celery,
            "rq.worker": _adapt_rq,
            "rq.cli.workers": _adapt_rq_command,
        }
    )
