{{- if .Values.archive.to }}
{{- if not (or (hasPrefix "s3://" .Values.archive.to) (and .Values.archive.claimName (hasPrefix "/archive/" .Values.archive.to))) }}
{{- fail "archive.to must be s3://bucket/prefix, or a directory below /archive/ with archive.claimName" }}
{{- end }}
{{- $name := printf "%s-archive" .Release.Name }}
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}, labels: { app: {{ $name }} } }
spec:
  selector: { app: {{ $name }} }
  ports:
    - { name: metrics, port: 2381, targetPort: metrics }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: {{ $name }}, labels: { app: {{ $name }} } }
spec:
  replicas: 1
  # A second archiver is rejected while the first one runs.
  strategy: { type: Recreate }
  selector: { matchLabels: { app: {{ $name }} } }
  template:
    metadata: { labels: { app: {{ $name }} } }
    spec:
      {{- include "watchraft.pod" . | nindent 6 }}
      containers:
        - name: watchraft
          {{- include "watchraft.image" . | nindent 10 }}
          # There is no startup probe: a restart would not help a first base that takes long.
          readinessProbe: { httpGet: { path: /readyz, port: metrics }, periodSeconds: 10, timeoutSeconds: 4 }
          livenessProbe: { httpGet: { path: /livez, port: metrics }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          args:
            - archive
            - {{ printf "--to=%s" .Values.archive.to | quote }}
            - --listen-metrics-urls=http://0.0.0.0:2381
            {{- include "watchraft.upstreamArgs" . | nindent 12 }}
          ports:
            - { name: metrics, containerPort: 2381 }
          env:
            - { name: TMPDIR, value: /var/lib/watchraft }
            {{- include "watchraft.env" .Values.archive.env | indent 12 }}
          {{- with .Values.archive.secretName }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
          {{- end }}
          resources: {{ toJson .Values.archive.resources }}
          volumeMounts:
            - { name: scratch, mountPath: /var/lib/watchraft }
            {{- if .Values.archive.claimName }}
            - { name: archive, mountPath: /archive }
            {{- end }}
            {{- if .Values.tls.client.secretName }}
            - { name: client-tls, mountPath: /etc/watchraft/client, readOnly: true }
            {{- end }}
      volumes:
        # Each base snapshot passes through it.
        - { name: scratch, emptyDir: {} }
        {{- with .Values.archive.claimName }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        {{- with .Values.tls.client.secretName }}
        - { name: client-tls, secret: { secretName: {{ quote . }} } }
        {{- end }}
{{- end }}
