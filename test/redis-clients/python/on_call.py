"""A program of test/long/queue-alerts.test.ts: `python on_call.py produce`, `work`, `work RATE_LIMIT` or `pause`."""

import os
import sys
import time

from celery import Celery

app = Celery("on_call", broker=os.environ["REDIS_URL"])
role, rate_limit = (*sys.argv[1:], None)[:2]


# The worker falls behind, so it always holds fetched messages.
@app.task(name="report", rate_limit=rate_limit)
def report():
    print("ran", file=sys.__stdout__, flush=True)
    time.sleep(5)


if role == "work":
    app.worker_main(["--quiet", "worker", "--concurrency=1"])
elif role == "pause":
    assert app.control.cancel_consumer("celery", reply=True, limit=1, timeout=60)
else:
    while True:
        report.delay()
        time.sleep(2)
