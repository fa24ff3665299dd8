"""Runs one round with Flask-Limiter for each key on standard input, and then prints the key."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

from flask import Flask, request
from flask_limiter import Limiter


def create_app(strategy):
    app = Flask(strategy)
    limiter = Limiter(
        lambda: request.args["user"],
        app=app,
        storage_uri=os.environ["REDIS_URL"],
        strategy=strategy,
        key_prefix=strategy,
        headers_enabled=True,
    )
    app.get("/")(limiter.limit("3/hour")(lambda: "ok"))
    return app


apps = [create_app(name) for name in ("fixed-window", "moving-window", "sliding-window-counter")]
threads = ThreadPoolExecutor(5)

for line in sys.stdin:
    key = line.strip()
    for app in apps:
        responses = threads.map(lambda _: app.test_client().get(f"/?user={key}"), range(5))
        statuses = sorted(response.status_code for response in responses)
        assert statuses == [200, 200, 200, 429, 429], (app.name, statuses)
    print(key, flush=True)
