# For the Prometheus operator: scrapes the members, under the job name that the rules and dashboards select.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: { name: watchraft, labels: { app: watchraft } }
spec:
  selector: { matchLabels: { app: watchraft, serves: clients } }
  endpoints:
    - port: client
      interval: 10s
      relabelings:
        - { targetLabel: job, replacement: etcd }
        - { sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
