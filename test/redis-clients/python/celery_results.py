"""A Celery application. As a program, it waits for the result of one task for each line of input."""

import os
import sys

from celery import Celery

app = Celery("celery_results", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
app.conf.task_default_queue = "results"


@app.task(name="echo")
def echo(line):
    return line


if __name__ == "__main__":
    for line in sys.stdin:
        # Celery reads the result once, and then relies on its subscription.
        assert echo.delay(line).get(timeout=60) == line
        print(line, end="", flush=True)
