# Three nodes on one Docker host. See docs/operate/deploy.md.
#
#   (umask 077; set -C; echo "OMNIKV_TOKEN=$(head -c 33 /dev/urandom | base64)" > deploy/.env)
#   docker compose -f deploy/compose.yaml up --detach --wait

name: omnikv

x-node: &node
  image: omnikv
  # omnikv publishes no image, so one of this name in a registry would be a stranger's.
  pull_policy: never
  # Each node finds its own entry by its host name.
  command:
    - run
    - --members=db1,db2,db3
    - --http=[::]:16680
    - --redis=[::]:6379
  environment:
    # Compose reads the file .env beside this one. Another token would restart all nodes at once.
    OMNIKV_TOKEN: ${OMNIKV_TOKEN:?keep it in the file .env beside compose.yaml, as docs/operate/deploy.md says}
  restart: unless-stopped
  read_only: true
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://127.0.0.1:16680/readyz').then((response) => process.exit(response.ok ? 0 : 1))"
    interval: 10s
    start_period: 1m

services:
  db1:
    <<: *node
    # All nodes use the image that this one builds.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    hostname: db1
    # For Redis clients outside Docker. Containers reach db1, db2 and db3 at port 6379.
    ports: ['127.0.0.1:${OMNIKV_REDIS_PORT:-16379}:6379']
    volumes: ['db1:/var/lib/omnikv']
  db2:
    <<: *node
    hostname: db2
    volumes: ['db2:/var/lib/omnikv']
  db3:
    <<: *node
    hostname: db3
    volumes: ['db3:/var/lib/omnikv']

volumes:
  db1:
  db2:
  db3:
