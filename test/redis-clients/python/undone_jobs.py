"""Uses Celery and RQ before and after a flush, as each line of input says."""

import os
import sys

from celery import chord, group
from redis import Redis
from rq import Queue, SimpleWorker

from celery_jobs import work

FORMATS = {"json": {}, "gzip": {"compression": "gzip"}, "pickle": {"serializer": "pickle"}}
queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))


def add(name):
    work.apply_async([name], task_id=f"celery-{name}")
    queue.enqueue("os.getpid", job_id=f"rq-{name}")


def step(**options):
    return work.si("step").set(**options)


for line in sys.stdin:
    add("twice")
    if line.strip() == "before":
        add("once")
        work.backend.mark_as_done("celery-ended", "an earlier result")
    else:
        SimpleWorker([queue], connection=queue.connection).work(burst=True, logging_level="ERROR")
        work.apply_async(["ended"], task_id="celery-ended", queue="drained")
        with work.app.connection() as connection:
            connection.default_channel.basic_get("jobs").ack()
            connection.default_channel.basic_get("drained").ack()
        for name, options in FORMATS.items():
            chord([step(task_id=f"in-chord-{name}", **options) | step() | step()])(step())
            (step(task_id=f"in-chain-{name}", **options) | step()).delay()
        (step(task_id="before-chord") | group(step(), step()) | step()).delay()
    print(line, end="", flush=True)
