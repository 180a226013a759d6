{{- if .Values.monitoring.enabled }}
{{- $labels := merge (dict "app" .Release.Name) .Values.monitoring.labels }}
{{- /* The rules and the dashboard select these job names. */}}
{{- $jobs := dict "etcd" .Release.Name }}
{{- if .Values.replicas.count }}
{{- $_ := set $jobs "replica" (printf "%s-replicas" .Release.Name) }}
{{- end }}
{{- if .Values.archive.to }}
{{- $_ := set $jobs "archive" (printf "%s-archive" .Release.Name) }}
{{- end }}
{{- range $job, $name := $jobs }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: { name: {{ $name }}, labels: {{ toJson $labels }} }
spec:
  selector: { matchLabels: { app: {{ $name }}{{ if ne $job "archive" }}, serves: clients{{ end }} } }
  endpoints:
    - port: {{ eq $job "archive" | ternary "metrics" (include "watchraft.httpPort" $) }}
      interval: {{ $.Values.monitoring.interval }}
      relabelings:
        - { targetLabel: job, replacement: {{ $job }} }
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: { name: {{ $.Release.Name }}, labels: {{ toJson $labels }} }
spec:
  {{- . | nindent 2 }}
{{- end }}
{{- end }}
