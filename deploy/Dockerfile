# Build from the root of the repository: docker build --pull -f deploy/Dockerfile -t omnikv .
# With --pull, each build gets the latest security release of Node.js 26.

FROM node:26-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY tsconfig.json tsconfig.build.json tsconfig.page.json ./
COPY scripts scripts
COPY examples/key-value examples/key-value
COPY src src
RUN npm run build

# The dependencies are bundled into dist/, so the image needs no node_modules.
FROM node:26-slim
WORKDIR /opt/omnikv
COPY LICENSE package.json ./
COPY bin bin
COPY templates templates
# `omnikv explain` reads this file.
COPY src/cli/glossary.md src/cli/glossary.md
# `omnikv --help` names this page.
COPY docs/start/tutorial.md docs/start/tutorial.md
COPY --from=build /build/oclif.manifest.json ./
COPY --from=build /build/dist dist
RUN ln -s /opt/omnikv/bin/run.js /usr/local/bin/omnikv && install -d -o 10001 -g 10001 -m 700 /var/lib/omnikv

USER 10001:10001
WORKDIR /var/lib/omnikv
VOLUME /var/lib/omnikv
ENV MALLOC_ARENA_MAX=1
EXPOSE 6379 16664 16680
# Node.js is process 1, with the V8 flags that `omnikv start` gives a node. `run` adds the heap's size.
ENTRYPOINT ["node", "--max-semi-space-size=8", "--initial-old-space-size=64", "--v8-pool-size=1", "/opt/omnikv/bin/run.js"]
CMD ["run"]
