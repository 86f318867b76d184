"""Runs a worker of Celery with its default settings, and sends it jobs. Each job prints "ok" with the time at which it was sent.

Usage: failover_celery.py HOST:PORT...
One address is that of a server; several are those of Sentinels. Until the input ends, each job waits for a line of it.
"""

import os
import sys
import threading
import time

from celery import Celery

addresses = sys.argv[1:]
scheme = "redis" if len(addresses) == 1 else "sentinel"
app = Celery("failover", broker=";".join(f"{scheme}://:{os.environ['PASSWORD']}@{a}" for a in addresses))
app.conf.task_default_queue = scheme  # two such programs share a cluster
if scheme == "sentinel":
    app.conf.broker_transport_options = {"master_name": "mymaster"}


def report(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())  # the worker redirects sys.stdout


@app.task
def job(sent):
    report("ok", sent)


def send():
    while True:
        sys.stdin.readline()
        try:
            job.delay(int(time.time() * 1000))
        except Exception as e:
            report("error", repr(e))
        time.sleep(0.1)


threading.Thread(target=send, daemon=True).start()
app.worker_main(["--quiet", "worker", "--pool", "solo"])
