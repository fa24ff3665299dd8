"""Pushes to a list and reads it with redis-py's cluster client. Prints `added N` and `ran N`."""

import itertools
import os
import sys
import time

from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException, RedisError

client = RedisCluster(
    host=os.environ["SEEDS"],
    port=6379,
    username=os.environ["REDIS_USER"],
    password=os.environ["REDIS_PASSWORD"],
    ssl=True,
    ssl_ca_certs=os.environ["CA_FILE"],
    socket_connect_timeout=3,
    socket_timeout=10,
    decode_responses=True,
)

seen = 0
for n in itertools.count():
    try:
        client.rpush("redis-py", n)
        print("added", n, flush=True)
        for job in client.lrange("redis-py", seen, -1):
            print("ran", job, flush=True)
            seen += 1
    except (RedisError, RedisClusterException) as error:
        print("redis-py:", error, file=sys.stderr, flush=True)
    time.sleep(0.2)
