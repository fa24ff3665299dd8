"""A Dramatiq application. As a program, it enqueues the jobs that each line of input names."""

import os
import sys
import time

import dramatiq
from dramatiq.brokers.redis import RedisBroker

from job import perform

broker = RedisBroker(url=os.environ["REDIS_URL"])
dramatiq.set_broker(broker)


@dramatiq.actor
def work(name):
    perform(name)


if __name__ == "__main__":
    for line in sys.stdin:
        for name in line.split():
            work.send(name)
        print(line, end="", flush=True)

    # A message stays in this hash until its worker has acknowledged it.
    deadline = time.monotonic() + 30
    while broker.client.hlen("dramatiq:default.msgs") > 0:
        assert time.monotonic() < deadline, "a job was never acknowledged"
        time.sleep(0.1)
