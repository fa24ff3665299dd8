"""Enqueues the jobs that each line of input names with Celery or RQ. A job's name is also its id."""

import os
import sys
from datetime import timedelta

from redis import Redis
from rq import Queue

from celery_jobs import work
from job import perform

queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))

for line in sys.stdin:
    for name in line.split():
        delay = 2 if "-delayed" in name else None
        is_parked = name.endswith("-parked")
        if sys.argv[1] == "celery":
            # A worker would fetch a message with a countdown at once.
            options = {"queue": "parked"} if is_parked else {"countdown": delay}
            work.apply_async([name], task_id=name, priority=len(name) % 2 * 6, ignore_result=True, **options)
        elif delay or is_parked:
            queue.enqueue_in(timedelta(seconds=delay or 3600), perform, name, job_id=name)
        else:
            queue.enqueue(perform, name, job_id=name)
    print(line, end="", flush=True)
