"""An application's tests for pytest. The first goes on until FAILOVERS nodes have been restarted."""

import os
import time
from pathlib import Path

import pytest
import redis
from rq import Queue, SimpleWorker


@pytest.fixture
def client():
    with redis.from_url(os.environ["REDIS_URL"]) as connection:
        connection.flushdb()
        yield connection


def start_count():
    logs = Path(os.environ["OMNIKV_DIR"], "logs").glob("node*.log")
    return sum(log.read_text().count('"event":"started"') for log in logs)


def test_each_transaction_takes_effect_once(client):
    count = 0
    goal = start_count() + int(os.environ["FAILOVERS"])
    while count < 10 or start_count() < goal:
        count += 1
        assert client.pipeline().incr("count").rpush("orders", count).execute() == [count, count]
        time.sleep(0.01)


def test_a_worker_returns_the_result(client):
    queue = Queue(connection=client)
    job = queue.enqueue("math.factorial", 5)
    SimpleWorker([queue], connection=client).work(burst=True)
    assert job.return_value() == 120
