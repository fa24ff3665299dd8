"""The job that the workers of Celery and RQ run. job-queues.js describes the run log."""

import os
from pathlib import Path

RUN_LOG = Path(os.environ["RUN_LOG"])


class FirstAttempt(Exception):
    pass


def perform(name):
    is_first = name not in RUN_LOG.read_text().split()
    with RUN_LOG.open("a") as log:
        log.write(f"{name}\n")
    if is_first and name.endswith(":retried"):
        raise FirstAttempt(name)
    return name
