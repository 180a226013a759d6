# What Prometheus scrapes, and which alerts it evaluates. Paths are relative to this file.

global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [rules/*.yml]

scrape_configs:
  # Named as etcd's own dashboards and alerts expect it: they select job=~".*etcd.*".
  - job_name: etcd
    static_configs:
      - targets: [n1:2379, n2:2379, n3:2379]

  # Those that there are: docker-compose.yml has one in the profile "replica".
  - job_name: replica
    dns_sd_configs:
      - { names: [replica], type: A, port: 2379 }

  # The same for the profile "archive".
  - job_name: archive
    dns_sd_configs:
      - { names: [archive], type: A, port: 2381 }
