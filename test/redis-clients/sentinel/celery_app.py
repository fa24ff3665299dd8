"""A Celery application that uses Sentinel discovery, with the settings of the guide.

As a program it prints `added N` for each acknowledged task. Its worker prints `ran N`.
"""

import itertools
import os
import socket
import ssl
import sys
import time

from celery import Celery

user, password = os.environ["REDIS_USER"], os.environ["REDIS_PASSWORD"]
tls = {"ssl_ca_certs": os.environ["CA_FILE"], "ssl_cert_reqs": ssl.CERT_REQUIRED}
hosts = os.environ["SENTINELS"].split(",")

app = Celery("celery_app")
app.conf.broker_url = ";".join(f"sentinel://{user}:{password}@{host}:6379" for host in hosts)
app.conf.broker_use_ssl = tls
app.conf.broker_transport_options = {
    "master_name": "mymaster",
    "sentinel_kwargs": {"username": user, "password": password, "ssl": True, **tls, "socket_timeout": 3, "retry": None},
    "socket_connect_timeout": 3,
    "socket_timeout": 10,
    "socket_keepalive": True,
    "socket_keepalive_options": {socket.TCP_KEEPIDLE: 5, socket.TCP_KEEPINTVL: 2, socket.TCP_USER_TIMEOUT: 10_000},
}


@app.task(name="job")
def job(n):
    os.write(1, f"ran {n}\n".encode())


if __name__ == "__main__":
    for n in itertools.count():
        try:
            job.delay(n)
            print(f"added {n}", flush=True)
        except Exception as error:
            print(f"celery: {error!r}", file=sys.stderr)
        time.sleep(0.2)
