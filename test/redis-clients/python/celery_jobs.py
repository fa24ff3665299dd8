"""A Celery application. As a program, it enqueues the jobs that each line of input names."""

import os
import sys

from celery import Celery

from job import FirstAttempt, perform

# Celery has its own form of a URL for a Unix socket.
url = os.environ["REDIS_URL"].replace("unix://", "redis+socket://").replace("?db=", "?virtual_host=")
app = Celery("celery_jobs", broker=url, backend=url)
app.conf.task_default_queue = "jobs"


@app.task(name="work", autoretry_for=(FirstAttempt,), default_retry_delay=0.2)
def work(name):
    return perform(name)


if __name__ == "__main__":
    results = {}
    for line in sys.stdin:
        for name in line.split():
            countdown = 1 if name.endswith(":delayed") else None
            results[name] = work.apply_async([name], countdown=countdown)
        print(line, end="", flush=True)

    for name, result in results.items():
        assert result.get(timeout=60) == name
