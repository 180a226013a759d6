{{- if .Values.replicas.count }}
{{- $name := printf "%s-replicas" .Release.Name }}
{{- $scheme := include "watchraft.clientScheme" . }}
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}, labels: { app: {{ $name }}, serves: clients } }
spec:
  selector: { app: {{ $name }} }
  ports:
    {{- include "watchraft.servicePorts" . | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ $name }}, labels: { app: {{ $name }} } }
spec:
  replicas: {{ .Values.replicas.count }}
  selector: { matchLabels: { app: {{ $name }} } }
  template:
    metadata: { labels: { app: {{ $name }} } }
    spec:
      {{- include "watchraft.pod" . | nindent 6 }}
      containers:
        - name: watchraft
          {{- include "watchraft.container" . | nindent 10 }}
          args:
            - replica
            {{- include "watchraft.upstreamArgs" . | nindent 12 }}
          ports:
            - { name: client, containerPort: 2379 }
            {{- if .Values.tls.client.secretName }}
            - { name: metrics, containerPort: 2381 }
            {{- end }}
          env:
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $scheme }}://{{ $name }}:2379" }
            {{- include "watchraft.clientTlsEnv" . | indent 12 }}
            {{- include "watchraft.env" .Values.replicas.env | indent 12 }}
          resources: {{ toJson .Values.replicas.resources }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/watchraft }
            {{- if .Values.tls.client.secretName }}
            - { name: client-tls, mountPath: /etc/watchraft/client, readOnly: true }
            {{- end }}
      volumes:
        # A replica without data copies the cluster again.
        - { name: data, emptyDir: {} }
        {{- with .Values.tls.client.secretName }}
        - { name: client-tls, secret: { secretName: {{ quote . }} } }
        {{- end }}
{{- end }}
