"""A Celery application.

Run tasks until Ctrl-C:        celery --app invoices worker --concurrency 1
Add a task for each argument:  python invoices.py 1 2 3
"""

import os
import sys
import time

from celery import Celery

url = os.environ.get("REDIS_URL") or f"redis+socket://{os.path.abspath('run/redis.sock')}"
app = Celery("invoices", broker=url)


# With acks_late, a task stays in omnikv until it has finished.
@app.task(name="send", acks_late=True)
def send(invoice):
    time.sleep(0.5)  # The real work goes here.
    print(f"sent invoice {invoice}")


if __name__ == "__main__":
    for invoice in sys.argv[1:]:
        send.delay(invoice)
        print(f"queued invoice {invoice}")
