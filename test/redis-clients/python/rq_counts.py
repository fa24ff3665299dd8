"""Fills RQ queues for each line of input, and writes RQ's counts to COUNTS_FILE."""

import json
import os
import sys
from datetime import timedelta

from redis import Redis
from rq import Queue, SimpleWorker
from rq.suspension import is_suspended, suspend

connection = Redis.from_url(os.environ["REDIS_URL"])
queues = [Queue(name, connection=connection) for name in ["failed", "a:queue:b", "{tagged}"]]

for line in sys.stdin:
    if line == "work\n":
        for queue in queues:
            queue.enqueue("math.sqrt", 4, result_ttl=-1)
            queue.enqueue("operator.getitem", {}, "missing")
        SimpleWorker(queues, connection=connection).work(burst=True, logging_level="CRITICAL")
        suspend(connection)
    counts = {}
    for at, queue in enumerate(queues):
        # The first queue has no waiting job, and so no list.
        for _ in range(3 * at):
            queue.enqueue("math.sqrt", 4, depends_on=queue.enqueue("math.sqrt", 4))
        for hours in [-2, -1, 1]:
            queue.enqueue_in(timedelta(hours=hours), "math.sqrt", 4)
        counts[queue.key] = {
            "waitingCount": queue.count,
            "delayedCount": queue.scheduled_job_registry.count,
            "overdueCount": len(queue.scheduled_job_registry.get_jobs_to_schedule()),
            "runningCount": queue.started_job_registry.count,
            "failedCount": queue.failed_job_registry.count,
            "stalledCount": len(queue.started_job_registry.get_expired_job_ids()),
            "commonestFailure": {"reason": "KeyError: 'missing'"} if line == "work\n" else None,
            "isPaused": bool(is_suspended(connection)),
        }
    with open(os.environ["COUNTS_FILE"], "w") as file:
        json.dump(counts, file)
    print(line, end="", flush=True)
