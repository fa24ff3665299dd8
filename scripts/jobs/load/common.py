"""What the loads of Celery and RQ share. run.sh describes the output."""

import itertools
import os
import socket
import time
from pathlib import Path

LOAD, WAY, QUEUE = (os.environ[name] for name in ("LOAD", "WAY", "QUEUE"))
HELD_QUEUE = f"{QUEUE}-held"
USER = os.environ.get("REDIS_USER", "default")
SERVICE_URL = "rediss://{}:{REDIS_PASSWORD}@{SERVICE}:6379?ssl_ca_certs={CA_FILE}&ssl_cert_reqs=required"
MOVE_ALL = "while redis.call('rpoplpush', KEYS[1], KEYS[2]) do end"

# These are the settings that docs/redis/connecting.md recommends.
TIMEOUTS = {
    "socket_connect_timeout": 5,
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 10, socket.TCP_KEEPINTVL: 5, socket.TCP_USER_TIMEOUT: 30_000},
}


def url():
    return os.environ["REDIS_URL"] if WAY == "beside" else SERVICE_URL.format(USER, **os.environ)


def say(text):
    os.write(1, f"{LOAD} {text}\n".encode())


def run(job_id):
    say(f"ran {job_id}")


def produce(add, release, pause_factor):
    """`add` puts a job into the named queue. `release` moves the jobs of HELD_QUEUE, which has no worker, to QUEUE."""
    ids = itertools.count(time.time_ns() // 1_000_000)
    count_file, released = Path(os.environ["COUNT_FILE"]), ""
    while True:
        asked = count_file.read_text().strip() if count_file.exists() else ""
        if asked not in ("", released):
            try:
                release()
                released = asked
                say(f"released {asked}")
            except Exception as error:
                say(f"error {error!r}")
        for verb, queue in (("held", HELD_QUEUE), ("added", QUEUE)):
            job_id = next(ids)
            try:
                add(queue, job_id)
                say(f"{verb} {job_id}")
            except Exception as error:
                say(f"failed {job_id} {error!r}")
        time.sleep(pause_factor * int(os.environ["PAUSE_MS"]) / 1000)
