# One member. Built from the top of the project:  docker build -f deploy/Dockerfile -t watchraft:local .
# Alone:  docker run --rm -p 127.0.0.1:2379:2379 -v watchraft:/var/lib/watchraft watchraft:local
# Every etcd flag can be given behind the image's name, or as its ETCD_* variable.

ARG NODE_IMAGE=node:24-bookworm-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /build
COPY package.json package-lock.json ./
# No package needs a script to be installed: the native ones bring their binaries along.
RUN npm ci --ignore-scripts
COPY tsconfig.json tsconfig.base.json ./
COPY proto proto
COPY src src
RUN npm run build

FROM ${NODE_IMAGE} AS dependencies
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --omit=dev

FROM ${NODE_IMAGE}
ARG WATCHRAFT_COMMIT=
ARG WATCHRAFT_VERSION=0.3.0
LABEL org.opencontainers.image.title="watchraft" \
      org.opencontainers.image.description="A Raft-replicated, watchable key-value store, wire-compatible with etcd v3" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${WATCHRAFT_VERSION}" \
      org.opencontainers.image.revision="${WATCHRAFT_COMMIT}"
WORKDIR /opt/watchraft
COPY package.json ./
COPY --from=dependencies /build/node_modules node_modules
COPY --from=build /build/dist dist
COPY deploy/health.mjs deploy/
# A named volume takes its owner from this directory.
RUN mkdir /var/lib/watchraft && chown node:node /var/lib/watchraft && chmod 700 /var/lib/watchraft
# Inside a container the loopback address reaches nobody.
ENV NODE_ENV=production \
    WATCHRAFT_COMMIT=${WATCHRAFT_COMMIT} \
    ETCD_DATA_DIR=/var/lib/watchraft \
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379
VOLUME /var/lib/watchraft
EXPOSE 2379 2380
USER node
# SIGTERM shuts down gracefully: leadership is transferred, and calls in flight finish.
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=10s --start-period=60s --retries=3 CMD ["node", "/opt/watchraft/deploy/health.mjs"]
# docs/sizing.md explains the options for V8.
ENTRYPOINT ["node", "--v8-pool-size=0", "--max-semi-space-size=16", "--heap-growing-percent=300", "/opt/watchraft/dist/cli/main.js"]
