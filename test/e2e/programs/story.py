"""Adds and completes tasks of Celery with its default names and settings, until the input ends. For each line of input it prints
"ok" and the number of done tasks, when there are 20 more. Any error, and any task that is not done exactly once, makes it fail.

Usage: story.py [USER:PASSWORD@]ADDRESS
"""
import logging
import os
import sys
import threading
import time

from celery import Celery
from celery.contrib.testing.worker import start_worker

url = "redis://" + sys.argv[1]
app = Celery("story", broker=url, backend=url)
runs = []  # by task
producing = True


class Fail(logging.Handler):
    """Celery logs the errors after which it connects again."""

    def emit(self, record):
        print(self.format(record), file=sys.stderr, flush=True)
        os._exit(1)


def fail(failure):
    threading.__excepthook__(failure)
    os._exit(1)


@app.task
def count(n):
    runs[n] += 1
    return n


def produce():
    while producing:
        numbers = range(len(runs), len(runs) + 10)
        runs.extend(0 for _ in numbers)
        for n, result in [(n, count.delay(n)) for n in numbers]:
            assert result.get(disable_sync_subtasks=False) == n
        time.sleep(0.1)


threading.excepthook = fail
with start_worker(app, perform_ping_check=False):
    for name in "celery", "kombu":
        logging.getLogger(name).setLevel(logging.WARNING)
        logging.getLogger(name).addHandler(Fail(logging.WARNING))
    producer = threading.Thread(target=produce)
    producer.start()
    for _ in sys.stdin:
        wanted = len(runs) + 20
        while sum(runs) < wanted:
            time.sleep(0.02)
        print("ok", sum(runs), file=sys.__stdout__, flush=True)
    producing = False
    producer.join()
    assert set(runs) == {1}, "a task has run twice"
    print(len(runs), "tasks", file=sys.__stdout__, flush=True)
    os._exit(0)
