"""The job that the workers of Celery, RQ and Dramatiq run. job-queues.js describes the run log."""

import os
import time
from pathlib import Path

RUN_LOG = Path(os.environ["RUN_LOG"])


class FirstAttempt(Exception):
    pass


def perform(name):
    is_first = name not in RUN_LOG.read_text().split()
    with RUN_LOG.open("a") as log:
        log.write(f"{name}\n")
    while name.endswith(":held") and not Path(f"{RUN_LOG}.released").exists():
        time.sleep(0.2)
    if name.endswith("-slow") and not Path(f"{RUN_LOG}.released").exists():
        time.sleep(1)
    if is_first and name.endswith(":retried"):
        raise FirstAttempt(name)
    return name
