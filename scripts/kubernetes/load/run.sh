#!/bin/sh
# Runs a producer and a worker for each argument, which is LIBRARY:WAY. The way is `beside` for the gateway
# in REDIS_URL, or `service`, `sentinel` or `cluster` for the gateways of the release `jobs`.
#
# Each program prints `LIBRARY:WAY added ID` for an acknowledged job, and `LIBRARY:WAY ran ID` for each run.

# A supervisor would start a program again, too.
keep() {
  while true; do
    "$@"
    echo "$LOAD exited $?"
    sleep 1
  done &
}

for LOAD; do
  export LOAD WAY="${LOAD#*:}" QUEUE="${LOAD%:*}-${LOAD#*:}"
  case $LOAD in
    bullmq:*) keep node bullmq.js ;;
    celery:*) keep python3 celery_load.py && keep python3 celery_load.py worker ;;
    rq:*) keep python3 rq_load.py && keep python3 rq_load.py worker ;;
    sidekiq:*) keep ruby sidekiq_load.rb && keep sidekiq --require ./sidekiq_load.rb --queue "$QUEUE" --concurrency 2 ;;
  esac
done
wait
