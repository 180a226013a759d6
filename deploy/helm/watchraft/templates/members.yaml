{{- $name := .Release.Name }}
{{- $peer := include "watchraft.peerScheme" . }}
{{- $cluster := list }}
{{- range until (int .Values.size) }}
{{- $cluster = append $cluster (printf "%s-%d=%s://%s-%d.%s-members:2380" $name . $peer $name . $name) }}
{{- end }}
# The members find each other through this service. It includes those that are not ready, or none would ever be.
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}-members, labels: { app: {{ $name }} } }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
---
# For clients: the members that are ready.
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}, labels: { app: {{ $name }}, serves: clients } }
spec:
  selector: { app: {{ $name }} }
  ports:
    {{- include "watchraft.servicePorts" . | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }}, labels: { app: {{ $name }} } }
spec:
  minAvailable: {{ sub .Values.size 1 }}
  selector: { matchLabels: { app: {{ $name }} } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }}, labels: { app: {{ $name }} } }
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.size }}
  # All at once: no member is ready before the others run.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: {{ $name }} } }
  template:
    metadata: { labels: { app: {{ $name }} } }
    spec:
      {{- include "watchraft.pod" . | nindent 6 }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: {{ $name }} } } }
      {{- end }}
      containers:
        - name: watchraft
          {{- include "watchraft.container" . | nindent 10 }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            {{- if .Values.tls.client.secretName }}
            - { name: metrics, containerPort: 2381 }
            {{- end }}
          env:
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_LISTEN_PEER_URLS, value: "{{ $peer }}://0.0.0.0:2380" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $peer }}://$(ETCD_NAME).{{ $name }}-members:2380" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ include "watchraft.clientScheme" . }}://$(ETCD_NAME).{{ $name }}-members:2379" }
            - { name: ETCD_INITIAL_CLUSTER, value: {{ join "," $cluster | quote }} }
            - { name: ETCD_INITIAL_CLUSTER_TOKEN, value: {{ quote $name }} }
            - { name: ETCD_AUTO_REJOIN, value: {{ quote .Values.repair.rejoin }} }
            - { name: ETCD_AUTO_PROMOTE_LEARNERS, value: {{ quote .Values.repair.promoteLearners }} }
            - { name: ETCD_AUTO_RECOVER_SPACE, value: {{ quote .Values.repair.recoverSpace }} }
            {{- include "watchraft.clientTlsEnv" . | indent 12 }}
            {{- if .Values.tls.peer.secretName }}
            - { name: ETCD_PEER_CERT_FILE, value: /etc/watchraft/peer/tls.crt }
            - { name: ETCD_PEER_KEY_FILE, value: /etc/watchraft/peer/tls.key }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/watchraft/peer/ca.crt }
            - { name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true" }
            {{- end }}
            {{- include "watchraft.env" .Values.env | indent 12 }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/watchraft }
            {{- range $port, $tls := .Values.tls }}
            {{- if $tls.secretName }}
            - { name: {{ $port }}-tls, mountPath: /etc/watchraft/{{ $port }}, readOnly: true }
            {{- end }}
            {{- end }}
      {{- if or .Values.tls.client.secretName .Values.tls.peer.secretName }}
      volumes:
        {{- range $port, $tls := .Values.tls }}
        {{- if $tls.secretName }}
        - { name: {{ $port }}-tls, secret: { secretName: {{ quote $tls.secretName }} } }
        {{- end }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ quote .Values.storage.size }} } }
