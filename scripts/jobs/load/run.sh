#!/bin/sh
# Runs a producer and a worker for each argument, which is LIBRARY:WAY. The way `beside` uses the gateway in
# REDIS_URL. The ways `service`, `sentinel` and `cluster` use TLS, with CA_FILE, REDIS_USER and REDIS_PASSWORD:
# the first connects to the host SERVICE, and the others to SEEDS, which are separated by commas.
#
# A worker that keeps up leaves nothing in the store to lose. Each producer therefore holds back every second job
# there, until a new number appears in COUNT_FILE. Each line of the output begins with LIBRARY:WAY:
#
#   added ID, held ID   The store has acknowledged a job for now, or one that is held back.
#   stored ID           The store has acknowledged a session.
#   failed ID           The store has not acknowledged a job or a session, but may have it.
#   ran ID              A worker has run the job.
#   missing ID          The session is gone, has another value, or has lost its TTL.
#   released NUMBER     The producer has released its jobs and read its sessions, for this number in COUNT_FILE.
#   exited STATUS       A program has exited.

here=$(dirname "$0")
export COUNT_FILE="${COUNT_FILE:-/tmp/job-count}" PAUSE_MS="${PAUSE_MS:-500}"

# A supervisor would start a program again, too.
keep() {
  while true; do
    "$@"
    echo "$LOAD exited $?" || exit
    sleep 1
  done &
}

# Node.js makes its output non-blocking. Python would lose lines in a pipe that it shared with Node.js.
relay() {
  while IFS= read -r line; do printf '%s\n' "$line" || exit; done
}

for LOAD; do
  export LOAD WAY="${LOAD#*:}" QUEUE="${LOAD%:*}-${LOAD#*:}"
  case $LOAD in
    bullmq:*) keep node "$here/bullmq.js" 2>&1 | relay & ;;
    celery:*) keep python3 "$here/celery_load.py" && keep python3 "$here/celery_load.py" worker ;;
    rq:*) keep python3 "$here/rq_load.py" && keep python3 "$here/rq_load.py" worker ;;
    sidekiq:*) keep ruby "$here/sidekiq_load.rb" && keep sidekiq --require "$here/sidekiq_load.rb" --queue "$QUEUE" --concurrency 2 ;;
  esac
done
wait
