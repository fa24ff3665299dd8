"""Fills Celery queues for each line of input, and writes Kombu's counts to COUNTS_FILE."""

import json
import os
import sys

from celery import Celery
from kombu import Exchange, Queue

STEPS = {"priority_steps": list(range(10)), "sep": ":", "queue_order_strategy": "priority"}
SETUPS = [
    ({}, ["processing", "scheduled", "mail:wait", "shard:1", "shard", "café"]),
    (STEPS, ["celery", "{tagged}", "region:1"]),
    ({**STEPS, "global_keyprefix": "{shop}:"}, ["celery", "failed"]),
    ({"global_keyprefix": "foo-"}, ["bar"]),
]


def application(options, names):
    app = Celery(broker=os.environ["REDIS_URL"], set_as_current=False)
    app.conf.broker_transport_options = options
    # Every second queue has a topic exchange, so its messages do not name it.
    app.conf.task_queues = [
        Queue(name, Exchange(f"topic{at}.{len(names)}", "topic") if at % 2 else Exchange(name), f"key.{at}")
        for at, name in enumerate(names)
    ]
    return app, options.get("global_keyprefix", ""), names


applications = [application(*setup) for setup in SETUPS]
for line in sys.stdin:
    counts = {}
    for app, prefix, names in applications:
        with app.connection_for_write() as connection:
            channel = connection.default_channel
            for at, name in enumerate(names):
                # After a flush, a topic exchange has no bindings and drops its messages.
                if at % 2:
                    app.amqp.queues[name](channel).declare()
                for number in range(12 + at):
                    app.send_task("work", queue=name, priority=number % 10)
            if line == "work\n" and prefix == "foo-":
                channel.basic_get("bar")
                counts["foo-unacked"] = {"runningCount": 1}
                # Closing the channel would return the message to its queue.
                channel.qos.restore_at_shutdown = False
            for name in names:
                size = channel.queue_declare(name).message_count
                counts[prefix + name] = {"waitingCount": size}
    with open(os.environ["COUNTS_FILE"], "w") as file:
        json.dump(counts, file)
    print(line, end="", flush=True)
