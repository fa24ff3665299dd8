"""A Celery application with the default settings, for the gateway that REDIS_URL names.

As a program it prints `added N` for each acknowledged task. Its worker prints `ran N`.
"""

import itertools
import os
import sys
import time

from celery import Celery

app = Celery("host_tasks", broker=os.environ["REDIS_URL"])


@app.task(name="job")
def job(n):
    os.write(1, f"ran {n}\n".encode())


if __name__ == "__main__":
    for n in itertools.count():
        try:
            job.delay(n)
            print(f"added {n}", flush=True)
        except Exception as error:
            print(f"celery: {error!r}", file=sys.stderr)
        time.sleep(0.5)
