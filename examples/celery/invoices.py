"""A Celery application.

Run tasks until Ctrl-C:        celery --app invoices worker --concurrency 1
Add a task for each argument:  python invoices.py 1 2 3
"""

import os
import socket
import sys
import time

from celery import Celery

url = os.environ.get("REDIS_URL") or f"redis+socket://{os.path.abspath('run/redis.sock')}"
app = Celery("invoices", broker=url)

# These settings keep Celery from sending a task twice, and let Linux notice a lost host.
# There is no socket_timeout, because a worker that times out can drop a task that it has just fetched.
app.conf.task_publish_retry = False
app.conf.broker_transport_options = {
    "socket_connect_timeout": 5,
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 10, socket.TCP_KEEPINTVL: 5, socket.TCP_USER_TIMEOUT: 30_000},
}


# With acks_late, a task stays in omnikv until it has finished.
@app.task(name="send", acks_late=True)
def send(invoice):
    time.sleep(0.5)  # The real work goes here.
    print(f"sent invoice {invoice}")


if __name__ == "__main__":
    for invoice in sys.argv[1:]:
        send.delay(invoice)
        print(f"queued invoice {invoice}")
