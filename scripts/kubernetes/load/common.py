"""What the loads of Celery and RQ share. run.sh describes the output."""

import os
import socket
import time

LOAD, WAY, QUEUE = (os.environ[name] for name in ("LOAD", "WAY", "QUEUE"))
SERVICE_URL = "rediss://default:{}@jobs-redis:6379?ssl_ca_certs=/etc/jobs/ca.pem&ssl_cert_reqs=required"
URL = os.environ["REDIS_URL"] if WAY == "beside" else SERVICE_URL.format(os.environ["REDIS_PASSWORD"])

# These are the settings that docs/redis/connecting.md recommends.
TIMEOUTS = {
    "socket_timeout": 30,
    "socket_connect_timeout": 5,
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 10, socket.TCP_KEEPINTVL: 5, socket.TCP_USER_TIMEOUT: 30_000},
}


def say(text):
    os.write(1, f"{LOAD} {text}\n".encode())


def run(job_id):
    say(f"ran {job_id}")


def produce(add, pause_seconds=1):
    while True:
        job_id = time.time_ns() // 1_000_000
        try:
            add(job_id)
            say(f"added {job_id}")
        except Exception as error:
            say(f"error {error!r}")
        time.sleep(pause_seconds)
