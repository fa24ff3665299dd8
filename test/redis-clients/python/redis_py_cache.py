"""Runs one round with redis-py's cache for each key on standard input, and then prints the key."""

import os
import sys
import time

import redis
from redis.cache import CacheConfig

URL = os.environ["REDIS_URL"]
writer = redis.Redis.from_url(URL, socket_timeout=30)
reader = redis.Redis.from_url(URL, socket_timeout=30, protocol=3, cache_config=CacheConfig())

for line in sys.stdin:
    key = line.strip()
    # All rounds use one key, so it is cached whenever the leader dies.
    writer.set("redis-py:cached", key)
    while reader.get("redis-py:cached") != key.encode() or reader.get_cache().size == 0:
        time.sleep(0.01)
    print(key, flush=True)
