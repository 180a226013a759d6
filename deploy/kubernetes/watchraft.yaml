# Three members with a volume each. kubectl apply -f deploy/kubernetes/watchraft.yaml
# This is the Helm chart in deploy/helm with its default values; a test compares the two.

# The members find each other through this service. It includes those that are not ready, or none would ever be.
apiVersion: v1
kind: Service
metadata: { name: watchraft-members, labels: { app: watchraft } }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: watchraft }
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
---
# For clients: the members that are ready.
apiVersion: v1
kind: Service
metadata: { name: watchraft, labels: { app: watchraft, serves: clients } }
spec:
  selector: { app: watchraft }
  ports:
    - { name: client, port: 2379, targetPort: client }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: watchraft, labels: { app: watchraft } }
spec:
  minAvailable: 2
  selector: { matchLabels: { app: watchraft } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: watchraft, labels: { app: watchraft } }
spec:
  serviceName: watchraft-members
  replicas: 3
  # All at once: no member is ready before the others run.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: watchraft } }
  template:
    metadata: { labels: { app: watchraft } }
    spec:
      terminationGracePeriodSeconds: 30
      # Otherwise each service whose name begins with etcd becomes a variable ETCD_….
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: watchraft } } }
      containers:
        - name: watchraft
          image: watchraft:local
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
          env:
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(ETCD_NAME).watchraft-members:2380" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(ETCD_NAME).watchraft-members:2379" }
            - name: ETCD_INITIAL_CLUSTER
              value: watchraft-0=http://watchraft-0.watchraft-members:2380,watchraft-1=http://watchraft-1.watchraft-members:2380,watchraft-2=http://watchraft-2.watchraft-members:2380
            - { name: ETCD_INITIAL_CLUSTER_TOKEN, value: watchraft }
            - { name: ETCD_AUTO_REJOIN, value: "true" }
            - { name: ETCD_AUTO_PROMOTE_LEARNERS, value: "true" }
            - { name: ETCD_AUTO_RECOVER_SPACE, value: "true" }
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: 1h }
          # It serves only when it has found the others and read its log, which may take long.
          startupProbe: { httpGet: { path: /readyz, port: client }, periodSeconds: 5, failureThreshold: 360 }
          readinessProbe: { httpGet: { path: /readyz, port: client }, periodSeconds: 5, timeoutSeconds: 4 }
          livenessProbe: { httpGet: { path: /livez, port: client }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/watchraft }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
