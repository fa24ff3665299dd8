"""An RQ producer, or with the argument `worker` its worker."""

import sys

from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from rq import Queue, SimpleWorker

from common import HELD_QUEUE, MOVE_ALL, QUEUE, TIMEOUTS, produce, run, url

connection = Redis.from_url(url(), socket_timeout=30, retry=Retry(NoBackoff(), 0), **TIMEOUTS)
queues = {name: Queue(name, connection=connection) for name in (QUEUE, HELD_QUEUE)}


def release():
    connection.eval(MOVE_ALL, 2, queues[HELD_QUEUE].key, queues[QUEUE].key)


if sys.argv[1:] == ["worker"]:
    # The default worker forks and connects again for each job, and a busy machine would fall behind.
    SimpleWorker([queues[QUEUE]], connection=connection).work(logging_level="WARNING")
else:
    # RQ's worker needs about ten round trips for each job.
    produce(lambda name, job_id: queues[name].enqueue(run, job_id, result_ttl=0), release, pause_factor=8)
