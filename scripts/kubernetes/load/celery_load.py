"""A Celery producer, or with the argument `worker` its worker."""

import sys

from celery import Celery

from common import QUEUE, TIMEOUTS, URL, WAY, produce, run

app = Celery("load", broker=URL, task_publish_retry=False, task_default_queue=QUEUE)
if WAY != "beside":
    app.conf.broker_transport_options = TIMEOUTS
job = app.task(name="job", acks_late=True)(run)

if sys.argv[1:] == ["worker"]:
    app.worker_main(["--quiet", "worker", "--concurrency=1", f"--hostname={QUEUE}"])
else:
    produce(job.delay)
