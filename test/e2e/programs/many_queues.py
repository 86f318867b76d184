"""Runs a worker of Celery at each node. All take their jobs from 50 queues, which they rotate for each BRPOP. Each job must run once.

Usage: JOBS=N many_queues.py ADDRESS...
"""

import multiprocessing
import os
import sys

from celery import Celery

queues = [f"queue{i}" for i in range(50)]
done = multiprocessing.Queue()
app = Celery("queues", broker="redis://" + sys.argv[1])


@app.task
def job(number):
    done.put(number)


def work(address):
    app.conf.broker_url = "redis://" + address
    app.worker_main(["--quiet", "worker", "--pool", "solo", "--without-mingle", "--hostname", address, "--queues", ",".join(queues)])


workers = [multiprocessing.Process(target=work, args=[address]) for address in sys.argv[1:]]
for worker in workers:
    worker.start()
try:
    for number in range(int(os.environ["JOBS"])):
        job.apply_async([number], queue=queues[number * 7 % len(queues)])
        got = done.get(timeout=30)
        if got != number:
            sys.exit(f"job {got} has run in place of job {number}")
finally:
    for worker in workers:
        worker.kill()
