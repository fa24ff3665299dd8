"""A program of test/long/queue-alerts.test.ts: `python on_call.py produce`, or `python on_call.py work`."""

import os
import sys
import time

from celery import Celery

app = Celery("on_call", broker=os.environ["REDIS_URL"])


@app.task(name="report")
def report():
    print("ran", file=sys.__stdout__, flush=True)


if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--pool=solo", "--without-gossip", "--without-mingle"])
else:
    while True:
        try:
            report.delay()
        except Exception:  # The drill stops the gateway.
            pass
        time.sleep(1)
