# Three members, Prometheus, and (with --profile grafana) Grafana.
#
#   docker compose up -d --build --wait                      # returns when every member is ready
#   docker compose --profile grafana up -d --build --wait    # with the dashboard, at http://127.0.0.1:3000
#   docker compose --profile replica up -d --build --wait    # with a replica in front, at 127.0.0.1:42379
#   docker compose --profile archive up -d --build --wait    # with continuous backup to the volume "archive"
#   docker compose --profile '*' down                        # keeps the data; with -v it goes too
#
# Clients on this machine connect at 127.0.0.1:2379, :22379 and :32379; containers on its network at n1:2379, n2:2379, n3:2379.
# Ports and images can be set by the variables below, in the environment or a file named .env. More: docs/deploy.md

name: watchraft

x-logging: &logging
  driver: json-file
  options: { max-size: 10m, max-file: "3" }

# Every container has the least privileges that it needs.
x-confined: &confined
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  logging: *logging

x-member: &member
  <<: *confined
  image: ${WATCHRAFT_IMAGE:-watchraft:local}
  build:
    context: .
    dockerfile: deploy/Dockerfile
    args: { WATCHRAFT_COMMIT: "${WATCHRAFT_COMMIT:-}" }
  # A graceful shutdown takes two seconds at most; ten allow for a busy disk.
  stop_grace_period: 10s

x-environment: &environment
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: watchraft-compose
  # An hour of history for watches that resume.
  ETCD_AUTO_COMPACTION_RETENTION: 1h
  # docs/repair.md
  ETCD_AUTO_REJOIN: "true"
  ETCD_AUTO_PROMOTE_LEARNERS: "true"
  ETCD_AUTO_RECOVER_SPACE: "true"

# The members wait for each other by themselves, so none depends on another: that would keep the rest from starting when one cannot.
services:
  n1:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: n1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n1:2379
    ports: ["127.0.0.1:${N1_PORT:-2379}:2379"]
    volumes: [n1:/var/lib/watchraft]

  n2:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: n2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n2:2379
    ports: ["127.0.0.1:${N2_PORT:-22379}:2379"]
    volumes: [n2:/var/lib/watchraft]

  n3:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: n3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n3:2379
    ports: ["127.0.0.1:${N3_PORT:-32379}:2379"]
    volumes: [n3:/var/lib/watchraft]

  # Serves reads and watches for any number of clients, and forwards the rest: docs/replicas.md
  replica:
    <<: *member
    profiles: [replica]
    command: [replica, --upstream, "http://n1:2379,http://n2:2379,http://n3:2379"]
    ports: ["127.0.0.1:${REPLICA_PORT:-42379}:2379"]
    volumes: [replica:/var/lib/watchraft]

  # Continuous backup: docs/backup.md. A volume on this host undoes mistakes; to outlive the host, use s3://.
  archive:
    <<: *member
    profiles: [archive]
    command: [archive, --upstream, "http://n1:2379,http://n2:2379,http://n3:2379", --to, /var/lib/watchraft/archive]
    environment:
      ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
      # Each base snapshot passes through it, and /tmp is in memory.
      TMPDIR: /var/lib/watchraft
    ports: ["127.0.0.1:${ARCHIVE_PORT:-2381}:2381"]
    volumes: [archive:/var/lib/watchraft]
    healthcheck:
      test: [CMD, node, /opt/watchraft/deploy/health.mjs, "http://127.0.0.1:2381"]
    # It tries for ten seconds to store the last changes.
    stop_grace_period: 15s

  # It depends on no member: it is needed most when one is down.
  prometheus:
    <<: *confined
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:latest}
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - ./deploy/prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/prometheus/rules:/etc/prometheus/rules:ro
      - prometheus:/prometheus
    healthcheck:
      # A query: every promtool knows it, and the image has no other client for certain.
      test: [CMD, promtool, query, instant, "http://127.0.0.1:9090", "vector(1)"]
      interval: 5s
      timeout: 10s
      start_period: 60s

  grafana:
    <<: *confined
    profiles: [grafana]
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.2.0}
    environment:
      # Whoever can reach 127.0.0.1 of this machine may look; to change things, log in as admin.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/watchraft.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    ports: ["127.0.0.1:${GRAFANA_PORT:-3000}:3000"]
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/grafana/dashboards:/etc/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    depends_on:
      prometheus: { condition: service_healthy }
    healthcheck:
      test: [CMD, wget, --quiet, --tries=1, --output-document=/dev/null, "http://127.0.0.1:3000/api/health"]
      interval: 5s
      timeout: 10s
      start_period: 60s

volumes:
  n1:
  n2:
  n3:
  replica:
  archive:
  prometheus:
  grafana:
