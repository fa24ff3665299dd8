"""A Celery producer, or with the argument `worker` its worker."""

import os
import ssl
import sys

from celery import Celery

from common import HELD_QUEUE, MOVE_ALL, QUEUE, TIMEOUTS, USER, WAY, produce, run, url

app = Celery("load", task_publish_retry=False, task_default_queue=QUEUE)
if WAY == "sentinel":
    password, hosts = os.environ["REDIS_PASSWORD"], os.environ["SEEDS"].split(",")
    tls = {"ssl_ca_certs": os.environ["CA_FILE"], "ssl_cert_reqs": ssl.CERT_REQUIRED}
    app.conf.broker_url = ";".join(f"sentinel://{USER}:{password}@{host}:6379" for host in hosts)
    app.conf.broker_use_ssl = tls
    app.conf.broker_transport_options = {
        "master_name": "mymaster",
        "sentinel_kwargs": {"username": USER, "password": password, "ssl": True, **tls, "socket_timeout": 3, "retry": None},
        **TIMEOUTS,
    }
elif WAY == "service":
    app.conf.broker_url = url()
    app.conf.broker_transport_options = TIMEOUTS
else:
    # The other loads use database 0, and a restore must keep every database.
    app.conf.broker_url = f"{url()}/1"
job = app.task(name="job", acks_late=True)(run)


def release():
    with app.connection_for_write() as connection:
        connection.default_channel.client.eval(MOVE_ALL, 2, HELD_QUEUE, QUEUE)


if sys.argv[1:] == ["worker"]:
    app.worker_main(["--quiet", "worker", "--concurrency=1", f"--hostname={QUEUE}"])
else:
    produce(lambda queue, job_id: job.apply_async([job_id], queue=queue), release, pause_factor=2)
