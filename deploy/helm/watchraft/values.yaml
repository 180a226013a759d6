# docs/deploy.md explains how to install, scale and secure a cluster.

# The number of voting members. Changing it later needs `etcdctl member add` or `member remove` first.
size: 3

image:
  repository: watchraft
  tag: local
  # Empty: Kubernetes' default.
  pullPolicy: ""
  # Names of secrets.
  pullSecrets: []

# Each member's volume. Kubernetes does not let these change after the installation.
storage:
  size: 10Gi
  # Empty: the default class.
  className: ""

resources:
  requests: { cpu: 500m, memory: 512Mi }
  limits: { memory: 2Gi }

# docs/repair.md
repair:
  rejoin: true
  promoteLearners: true
  recoverSpace: true

# Further flags, as variables (docs/configuration.md).
env:
  ETCD_AUTO_COMPACTION_RETENTION: 1h

# Each secret has tls.crt, tls.key and ca.crt, as cert-manager writes them. Empty: no TLS on that port.
tls:
  client:
    secretName: ""
    # Whether clients must present a certificate of ca.crt.
    requireCertificate: true
  peer:
    secretName: ""

# Servers in front of the members that serve reads and watches (docs/replicas.md), behind the service <release>-replicas.
replicas:
  count: 0
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 2Gi }
  env: {}

# Continuous backup (docs/backup.md).
archive:
  # s3://bucket/prefix, or a directory below /archive/. Empty: no archiver.
  to: ""
  # An existing PersistentVolumeClaim, mounted at /archive. The chart does not own it, so it outlives the release.
  claimName: ""
  # A secret whose keys become variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, WATCHRAFT_UPSTREAM_USER.
  secretName: ""
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }
  # Such as AWS_REGION, WATCHRAFT_RETENTION and WATCHRAFT_RECIPIENT.
  env: {}

# For the Prometheus operator.
monitoring:
  enabled: false
  interval: 10s
  # The labels by which your Prometheus selects ServiceMonitors and rules.
  labels: {}
  # The alerts: --set-file monitoring.rules=deploy/prometheus/rules/watchraft.yml
  rules: ""

nodeSelector: {}
tolerations: []
# Empty: members prefer different nodes.
affinity: {}
priorityClassName: ""
