"""Runs one round with redis-py for each key on standard input, and then prints the key."""

import os
import sys

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

# These are the settings that docs/redis/connecting.md recommends.
client = redis.Redis.from_url(
    os.environ["REDIS_URL"], socket_timeout=30, retry=Retry(NoBackoff(), 0)
)

for line in sys.stdin:
    key = line.strip()
    counter = f"{key}:n"
    assert client.set(key, b"\x00\xff", ex=600, nx=True)
    assert client.get(key) == b"\x00\xff"
    assert client.ttl(key) > 0

    pipeline = client.pipeline(transaction=False)
    for _ in range(100):
        pipeline.incr(counter)
    assert pipeline.execute() == list(range(1, 101))

    def double(transaction):
        value = int(transaction.get(counter))
        transaction.multi()
        transaction.set(counter, 2 * value)

    client.transaction(double, counter)
    assert client.mget(counter, f"{key}:none") == [b"200", None]
    assert list(client.scan_iter(f"{key}:*")) == [counter.encode()]

    with client.lock(f"{key}:lock", timeout=600) as lock:
        assert not client.lock(f"{key}:lock").acquire(blocking=False)
        assert lock.extend(60)

    assert client.info()["role"] == "master"
    assert client.delete(key, counter) == 2
    print(key, flush=True)
