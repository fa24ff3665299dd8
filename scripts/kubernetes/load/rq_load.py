"""An RQ producer, or with the argument `worker` its worker."""

import sys

from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from rq import Queue, SimpleWorker

from common import QUEUE, TIMEOUTS, URL, produce, run

connection = Redis.from_url(URL, retry=Retry(NoBackoff(), 0), **TIMEOUTS)
queue = Queue(QUEUE, connection=connection)

if sys.argv[1:] == ["worker"]:
    # The default worker forks and connects again for each job, and a busy machine would fall behind.
    SimpleWorker([queue], connection=connection).work(logging_level="WARNING")
else:
    # RQ's worker needs about ten round trips for each job.
    produce(lambda job_id: queue.enqueue(run, job_id, result_ttl=0), pause_seconds=4)
