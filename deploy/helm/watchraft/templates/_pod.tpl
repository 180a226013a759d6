{{/* The parts that the pods of members, replicas and the archiver share. */}}

{{- define "watchraft.clientScheme" -}}
{{ if .Values.tls.client.secretName }}https{{ else }}http{{ end }}
{{- end }}

{{- define "watchraft.peerScheme" -}}
{{ if .Values.tls.peer.secretName }}https{{ else }}http{{ end }}
{{- end }}

{{/* The port for probes and Prometheus. They have no client certificate, so with TLS they get a plain port. */}}
{{- define "watchraft.httpPort" -}}
{{ if .Values.tls.client.secretName }}metrics{{ else }}client{{ end }}
{{- end }}

{{- define "watchraft.servicePorts" -}}
- { name: client, port: 2379, targetPort: client }
{{- if .Values.tls.client.secretName }}
- { name: metrics, port: 2381, targetPort: metrics }
{{- end }}
{{- end }}

{{- define "watchraft.pod" -}}
terminationGracePeriodSeconds: 30
# Otherwise each service whose name begins with etcd becomes a variable ETCD_….
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "watchraft.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
{{- end }}

{{- define "watchraft.container" -}}
{{- $port := include "watchraft.httpPort" . -}}
{{ include "watchraft.image" . }}
# It serves only when it has found the others and read its log, which may take long.
startupProbe: { httpGet: { path: /readyz, port: {{ $port }} }, periodSeconds: 5, failureThreshold: 360 }
readinessProbe: { httpGet: { path: /readyz, port: {{ $port }} }, periodSeconds: 5, timeoutSeconds: 4 }
livenessProbe: { httpGet: { path: /livez, port: {{ $port }} }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
{{- end }}

{{/* The arguments with which a replica or the archiver reaches the members. */}}
{{- define "watchraft.upstreamArgs" -}}
{{- $scheme := include "watchraft.clientScheme" . }}
{{- $upstream := list }}
{{- range until (int .Values.size) }}
{{- $upstream = append $upstream (printf "%s://%s-%d.%s-members:2379" $scheme $.Release.Name . $.Release.Name) }}
{{- end -}}
- --upstream={{ join "," $upstream }}
{{- if .Values.tls.client.secretName }}
- --upstream-trusted-ca-file=/etc/watchraft/client/ca.crt
{{- if .Values.tls.client.requireCertificate }}
- --upstream-cert-file=/etc/watchraft/client/tls.crt
- --upstream-key-file=/etc/watchraft/client/tls.key
{{- end }}
{{- end }}
{{- end }}

{{- define "watchraft.clientTlsEnv" -}}
{{- if .Values.tls.client.secretName }}
- { name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379" }
- { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
- { name: ETCD_CERT_FILE, value: /etc/watchraft/client/tls.crt }
- { name: ETCD_KEY_FILE, value: /etc/watchraft/client/tls.key }
{{- if .Values.tls.client.requireCertificate }}
- { name: ETCD_TRUSTED_CA_FILE, value: /etc/watchraft/client/ca.crt }
- { name: ETCD_CLIENT_CERT_AUTH, value: "true" }
{{- end }}
{{- end }}
{{- end }}

{{/* Variables from a map. Helm reads a number as a float, which `quote` would write as 8.589934592e+09. */}}
{{- define "watchraft.env" -}}
{{- range $name, $value := . }}
- { name: {{ quote $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
{{- end }}
{{- end }}
