"""Runs one round with django-redis for each key on standard input, and then prints the key."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

from django.conf import settings
from django.core.cache import cache

BACKEND = {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": os.environ["REDIS_URL"]}
settings.configure(CACHES={"default": BACKEND})
threads = ThreadPoolExecutor(50)

for line in sys.stdin:
    key = line.strip()
    assert cache.add(key, 0)
    counts = threads.map(lambda _: cache.incr(key), range(200))
    assert sorted(counts) == list(range(1, 201))
    assert cache.get(key) == 200

    values = {f"{key}:a": {"list": [1]}, f"{key}:b": b"\x00\xff"}
    cache.set_many(values, timeout=600)
    assert cache.get_many([*values, f"{key}:none"]) == values
    assert cache.persist(f"{key}:a") and cache.ttl(f"{key}:a") is None
    with cache.lock(f"{key}-lock", timeout=600):
        assert cache.delete_pattern(f"{key}:*") == 2
    assert cache.delete(key)
    print(key, flush=True)
