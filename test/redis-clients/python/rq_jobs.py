"""Enqueues the jobs that each line of input names with RQ."""

import os
import sys
import time
from datetime import timedelta

from redis import Redis
from rq import Queue, Retry

from job import perform

queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
jobs = {}

for line in sys.stdin:
    for name in line.split():
        if name.endswith(":delayed"):
            jobs[name] = queue.enqueue_in(timedelta(seconds=1), perform, name)
        else:
            jobs[name] = queue.enqueue(perform, name, retry=Retry(max=1, interval=1))
    print(line, end="", flush=True)

for name, job in jobs.items():
    while job.get_status() not in ("finished", "failed"):
        time.sleep(0.05)
    assert job.return_value(refresh=True) == name
assert queue.count == queue.failed_job_registry.count == queue.scheduled_job_registry.count == 0
