# What raises each alert, and what is close to it and does not:  promtool test rules deploy/prometheus/tests/*.test.yml
# Each test lists the alerts that fire at a moment. No other may fire.

rule_files: [../rules/watchraft.yml]
evaluation_interval: 15s

tests:
  - name: MemberDown, after a minute; a restart that is quicker is none
    interval: 15s
    input_series:
      - { series: 'up{job="etcd", instance="n1"}', values: "1x120" }
      - { series: 'up{job="etcd", instance="n2"}', values: "1x120" }
      - { series: 'up{job="etcd", instance="n3"}', values: "1x8 0 0 1x20 0x20 1x60" }
      - { series: 'up{job="prometheus", instance="p"}', values: "0x120" }
    promql_expr_test:
      - { eval_time: 150s, expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', exp_samples: [] }
      - { eval_time: 10m, expr: *firing, exp_samples: [{ labels: '{alertname="MemberDown"}', value: 1 }] }
      - { eval_time: 15m, expr: *firing, exp_samples: [] }
    alert_rule_test:
      - eval_time: 10m
        alertname: MemberDown
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd, instance: n3 }
            exp_annotations:
              summary: n3 does not respond
              description: Prometheus has had no response from n3 for a minute. The others continue while they are more than half.
              runbook: docs/alerts.md#memberdown

  - name: QuorumLost, with two of three down; not with one
    interval: 15s
    input_series:
      - { series: 'up{job="etcd", instance="n1"}', values: "1x40" }
      - { series: 'up{job="etcd", instance="n2"}', values: "1x20 0x20" }
      - { series: 'up{job="etcd", instance="n3"}', values: "0x40" }
    promql_expr_test:
      - { eval_time: 330s, expr: *firing, exp_samples: [{ labels: '{alertname="MemberDown"}', value: 1 }] }
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="MemberDown"}', value: 2 }
          - { labels: '{alertname="QuorumLost"}', value: 1 }

  - name: QuorumLost, with half of four down
    interval: 15s
    input_series:
      - { series: 'up{job="etcd", instance="n1"}', values: "1x40" }
      - { series: 'up{job="etcd", instance="n2"}', values: "1x40" }
      - { series: 'up{job="etcd", instance="n3"}', values: "0x40" }
      - { series: 'up{job="etcd", instance="n4"}', values: "0x40" }
    promql_expr_test:
      - { eval_time: 8m, expr: 'ALERTS{alertname="QuorumLost"}', exp_samples: [{ labels: 'ALERTS{alertname="QuorumLost", alertstate="firing", job="etcd", severity="critical"}', value: 1 }] }

  - name: MemberDown and QuorumLost, when pods are Pending or deleted and so have no series
    interval: 15s
    input_series:
      - { series: 'up{job="etcd", instance="n1"}', values: "1x60 stale" }
      - { series: 'up{job="etcd", instance="n2"}', values: "1x40 stale" }
      - { series: 'up{job="etcd", instance="n3"}', values: "1x20 stale" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="a"}', values: "1x60 stale" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="b"}', values: "1x60 stale" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="c"}', values: "1x60 stale" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="removed"}', values: "0x60 stale" }
    promql_expr_test:
      - { eval_time: 4m, expr: &down 'count by (alertname) (ALERTS{alertstate="firing", alertname=~"MemberDown|QuorumLost"})', exp_samples: [] }
      - { eval_time: 9m, expr: *down, exp_samples: [{ labels: '{alertname="MemberDown"}', value: 1 }] }
      - eval_time: 14m
        expr: *down
        exp_samples:
          - { labels: '{alertname="MemberDown"}', value: 1 }
          - { labels: '{alertname="QuorumLost"}', value: 1 }
    alert_rule_test:
      - eval_time: 9m
        alertname: MemberDown
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd }
            exp_annotations:
              summary: A member without a scrape target does not respond
              description: Prometheus has had no response from a member for a minute. The others continue while they are more than half.
              runbook: docs/alerts.md#memberdown
      - eval_time: 2h
        alertname: QuorumLost
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd }
            exp_annotations:
              summary: Only 0 members respond
              description: "Half of the members or more are down: nothing can be written."
              runbook: docs/alerts.md#quorumlost

  - name: NoLeader, on the member that sees none; not during an election
    interval: 15s
    input_series:
      - &up1 { series: 'up{job="etcd", instance="n1"}', values: "1x1000" }
      - { series: 'etcd_server_has_leader{job="etcd", instance="n1"}', values: "1x4 0 1x40" }
      - { series: 'etcd_server_has_leader{job="etcd", instance="n2"}', values: "1x20 0x20" }
    promql_expr_test:
      - { eval_time: 75s, expr: *firing, exp_samples: [] }
      - { eval_time: 8m, expr: *firing, exp_samples: [{ labels: '{alertname="NoLeader"}', value: 1 }] }

  - name: LeaderChangesOften, with one a minute; not with two in all, nor because a member that restarts counts from zero
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="n1"}', values: "1x10 2x10 3x10 4+1x30" }
      - { series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="n2"}', values: "9x10 0x50" }
    promql_expr_test:
      - { eval_time: 29m, expr: *firing, exp_samples: [] }
      - { eval_time: 55m, expr: *firing, exp_samples: [{ labels: '{alertname="LeaderChangesOften"}', value: 1 }] }

  - name: PeerDisconnected, when the link is down or never was up; not when the peer has left the cluster
    interval: 15s
    input_series:
      - *up1
      - { series: 'up{job="etcd", instance="n2"}', values: "1x60" }
      - { series: 'up{job="etcd", instance="n3"}', values: "1x60" }
      - { series: 'up{job="etcd", instance="n4"}', values: "1x60" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="a"}', values: "1x60" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="b"}', values: "1x60" }
      - { series: 'etcd_network_active_peers{job="etcd", instance="n1", Local="a", Remote="b"}', values: "1x20 0x40" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="c"}', values: "1x60" }
      - { series: 'etcd_network_known_peers{job="etcd", instance="n1", Local="a", Remote="d"}', values: "1x5 0x55" }
      - { series: 'etcd_network_active_peers{job="etcd", instance="n1", Local="a", Remote="d"}', values: "1x5 0x55" }
    promql_expr_test:
      - { eval_time: 1m, expr: *firing, exp_samples: [] }
      - { eval_time: 4m, expr: *firing, exp_samples: [{ labels: '{alertname="PeerDisconnected"}', value: 1 }] }
      - { eval_time: 12m, expr: *firing, exp_samples: [{ labels: '{alertname="PeerDisconnected"}', value: 2 }] }

  - name: PeerSlow, when one in ten takes 200 ms; not when one in a thousand does
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="n1", To="b", le="0.1024"}', values: "0+900x40" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="n1", To="b", le="0.2048"}', values: "0+1000x40" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="n1", To="b", le="+Inf"}', values: "0+1000x40" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="n1", To="c", le="0.1024"}', values: "0+999x40" }
      - { series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="n1", To="c", le="+Inf"}', values: "0+1000x40" }
    promql_expr_test:
      - { eval_time: 8m, expr: *firing, exp_samples: [] }
      - { eval_time: 30m, expr: *firing, exp_samples: [{ labels: '{alertname="PeerSlow"}', value: 1 }] }

  - name: ProposalsFailing, when it continues; not for those of one election
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_server_proposals_failed_total{job="etcd", instance="n1"}', values: "0x5 4x55" }
      - { series: 'etcd_server_proposals_failed_total{job="etcd", instance="n2"}', values: "0x20 1+1x40" }
    promql_expr_test:
      - { eval_time: 20m, expr: *firing, exp_samples: [] }
      - { eval_time: 29m, expr: *firing, exp_samples: [] }
      - { eval_time: 45m, expr: *firing, exp_samples: [{ labels: '{alertname="ProposalsFailing"}', value: 1 }] }

  - name: ApplyBehind, after five minutes; not for a burst
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_server_proposals_committed_total{job="etcd", instance="n1"}', values: "100000x40" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="n1"}', values: "100000x10 90000x2 100000x28" }
      - { series: 'etcd_server_proposals_committed_total{job="etcd", instance="n2"}', values: "100000x40" }
      - { series: 'etcd_server_proposals_applied_total{job="etcd", instance="n2"}', values: "100000x20 90000x20" }
    promql_expr_test:
      - { eval_time: 12m, expr: *firing, exp_samples: [] }
      - { eval_time: 35m, expr: *firing, exp_samples: [{ labels: '{alertname="ApplyBehind"}', value: 1 }] }

  - name: CallsFailing, when one in ten fails; not for rejections that the client causes, nor without calls
    interval: 1m
    input_series:
      - *up1
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_code="OK"}', values: "0+90x40" }
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_code="Unavailable"}', values: "0+10x40" }
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Txn", grpc_code="OK"}', values: "0+50x40" }
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Txn", grpc_code="Unavailable"}', values: "0x40" }
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Txn", grpc_code="InvalidArgument"}', values: "0+50x40" }
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Compact", grpc_code="OK"}', values: "0x40" }
      - { series: 'grpc_server_handled_total{job="etcd", instance="n1", grpc_service="etcdserverpb.KV", grpc_method="Compact", grpc_code="Internal"}', values: "0x40" }
    promql_expr_test:
      - { eval_time: 8m, expr: *firing, exp_samples: [] }
      - { eval_time: 30m, expr: *firing, exp_samples: [{ labels: '{alertname="CallsFailing"}', value: 1 }] }

  - name: SlowWatchersStay, when they are there for ten minutes; not when they catch up in between
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_debugging_mvcc_slow_watcher_total{job="etcd", instance="n1"}', values: "7x8 0 7x8 0 7x8 0x20" }
      - { series: 'etcd_debugging_mvcc_slow_watcher_total{job="etcd", instance="n2"}', values: "0x25 1x20" }
    promql_expr_test:
      - { eval_time: 25m, expr: *firing, exp_samples: [] }
      - { eval_time: 40m, expr: *firing, exp_samples: [{ labels: '{alertname="SlowWatchersStay"}', value: 1 }] }

  - name: PendingEventsGrow; not when they are many and get fewer, nor when they are few
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_debugging_mvcc_pending_events_total{job="etcd", instance="n1"}', values: "0+1000x60" }
      - { series: 'etcd_debugging_mvcc_pending_events_total{job="etcd", instance="n2"}', values: "90000-30x60" }
      - { series: 'etcd_debugging_mvcc_pending_events_total{job="etcd", instance="n3"}', values: "0+10x60" }
    promql_expr_test:
      - { eval_time: 15m, expr: *firing, exp_samples: [] }
      - { eval_time: 40m, expr: *firing, exp_samples: [{ labels: '{alertname="PendingEventsGrow"}', value: 1 }] }

  - name: AlarmRaised, at once, and once however many members report it
    interval: 15s
    input_series:
      - *up1
      - { series: 'etcd_debugging_server_alarms{job="etcd", instance="n1", server_id="a", alarm_type="NOSPACE"}', values: "_x8 1x20" }
      - { series: 'etcd_debugging_server_alarms{job="etcd", instance="n2", server_id="a", alarm_type="NOSPACE"}', values: "_x8 1x20" }
    promql_expr_test:
      - { eval_time: 90s, expr: *firing, exp_samples: [] }
      - { eval_time: 4m, expr: *firing, exp_samples: [{ labels: '{alertname="AlarmRaised"}', value: 1 }] }

  - name: DiskFull, at once, as long as there is no space, with the path
    interval: 15s
    input_series:
      - *up1
      - { series: 'watchraft_disk_full{job="etcd", instance="n1", part="store", path="/data"}', values: "0x8 1x20 0x20" }
      - { series: 'watchraft_disk_full{job="etcd", instance="n1", part="write-ahead log", path="/data/member/wal"}', values: "0x50" }
    promql_expr_test:
      - { eval_time: 90s, expr: *firing, exp_samples: [] }
      - { eval_time: 4m, expr: *firing, exp_samples: [{ labels: '{alertname="DiskFull"}', value: 1 }] }
      - { eval_time: 10m, expr: *firing, exp_samples: [] }
    alert_rule_test:
      - eval_time: 4m
        alertname: DiskFull
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd, instance: n1, part: store, path: /data }
            exp_annotations:
              summary: "The disk of n1 is full: /data"
              description: There is no space for the store in /data. n1 rejects writes until there is.
              runbook: docs/alerts.md#diskfull

  - name: DiskFailed, until the member is restarted
    interval: 15s
    input_series:
      - *up1
      - { series: 'watchraft_disk_failed{job="etcd", instance="n1", part="store", path="/data"}', values: "0x8 1x20 0x20" }
      - { series: 'watchraft_disk_full{job="etcd", instance="n1", part="store", path="/data"}', values: "0x50" }
    promql_expr_test:
      - { eval_time: 90s, expr: *firing, exp_samples: [] }
      - { eval_time: 4m, expr: *firing, exp_samples: [{ labels: '{alertname="DiskFailed"}', value: 1 }] }
      - { eval_time: 10m, expr: *firing, exp_samples: [] }

  - name: DatabaseNearQuota; not below four fifths, nor without a quota
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="n1"}', values: "85x30" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="n1"}', values: "100x30" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="n2"}', values: "75x30" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="n2"}', values: "100x30" }
      - { series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="n3"}', values: "999x30" }
      - { series: 'etcd_server_quota_backend_bytes{job="etcd", instance="n3"}', values: "0x30" }
    promql_expr_test:
      - { eval_time: 3m, expr: *firing, exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="DatabaseNearQuota"}', value: 1 }] }

  - name: MemoryNearQuota; not below four fifths, nor without a quota
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_data_memory_bytes{job="etcd", instance="n1"}', values: "85x30" }
      - { series: 'watchraft_data_memory_quota_bytes{job="etcd", instance="n1"}', values: "100x30" }
      - { series: 'watchraft_data_memory_bytes{job="etcd", instance="n2"}', values: "75x30" }
      - { series: 'watchraft_data_memory_quota_bytes{job="etcd", instance="n2"}', values: "100x30" }
      - { series: 'watchraft_data_memory_bytes{job="etcd", instance="n3"}', values: "999x30" }
      - { series: 'watchraft_data_memory_quota_bytes{job="etcd", instance="n3"}', values: "0x30" }
    promql_expr_test:
      - { eval_time: 3m, expr: *firing, exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="MemoryNearQuota"}', value: 1 }] }

  - name: MemoryNearQuota, when very long keys fill their part of Node's heap
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_data_memory_bytes{job="etcd", instance="n1"}', values: "20x30" }
      - { series: 'watchraft_data_memory_quota_bytes{job="etcd", instance="n1"}', values: "100x30" }
      - { series: 'watchraft_data_heap_bytes{job="etcd", instance="n1"}', values: "18x30" }
      - { series: 'watchraft_data_heap_quota_bytes{job="etcd", instance="n1"}', values: "20x30" }
      - { series: 'watchraft_data_memory_bytes{job="etcd", instance="n2"}', values: "90x30" }
      - { series: 'watchraft_data_memory_quota_bytes{job="etcd", instance="n2"}', values: "0x30" }
      - { series: 'watchraft_data_heap_bytes{job="etcd", instance="n2"}', values: "90x30" }
      - { series: 'watchraft_data_heap_quota_bytes{job="etcd", instance="n2"}', values: "0x30" }
    promql_expr_test:
      - { eval_time: 3m, expr: *firing, exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="MemoryNearQuota"}', value: 1 }] }

  - name: FsyncSlow, when one in ten takes a second; not when all take 8 ms
    interval: 1m
    input_series:
      - *up1
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="n1", le="0.008"}', values: "0+90x40" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="n1", le="0.512"}', values: "0+90x40" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="n1", le="1.024"}', values: "0+100x40" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="n1", le="+Inf"}', values: "0+100x40" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="n2", le="0.008"}', values: "0+100x40" }
      - { series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="n2", le="+Inf"}', values: "0+100x40" }
    promql_expr_test:
      - { eval_time: 8m, expr: *firing, exp_samples: [] }
      - { eval_time: 30m, expr: *firing, exp_samples: [{ labels: '{alertname="FsyncSlow"}', value: 1 }] }

  - name: EventLoopHeld, when one iteration in ten takes 200 ms; not when they take 5
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_event_loop_delay_seconds_bucket{job="etcd", instance="n1", le="0.1"}', values: "0+90x40" }
      - { series: 'watchraft_event_loop_delay_seconds_bucket{job="etcd", instance="n1", le="0.2"}', values: "0+100x40" }
      - { series: 'watchraft_event_loop_delay_seconds_bucket{job="etcd", instance="n1", le="+Inf"}', values: "0+100x40" }
      - { series: 'watchraft_event_loop_delay_seconds_bucket{job="etcd", instance="n2", le="0.005"}', values: "0+100x40" }
      - { series: 'watchraft_event_loop_delay_seconds_bucket{job="etcd", instance="n2", le="+Inf"}', values: "0+100x40" }
    promql_expr_test:
      - { eval_time: 8m, expr: *firing, exp_samples: [] }
      - { eval_time: 30m, expr: *firing, exp_samples: [{ labels: '{alertname="EventLoopHeld"}', value: 1 }] }

  - name: FileDescriptorsRunOut, of a member, but not of other processes
    interval: 1m
    input_series:
      - *up1
      - { series: 'process_open_fds{job="etcd", instance="n1"}', values: "900x30" }
      - { series: 'process_max_fds{job="etcd", instance="n1"}', values: "1000x30" }
      - { series: 'process_open_fds{job="etcd", instance="n2"}', values: "700x30" }
      - { series: 'process_max_fds{job="etcd", instance="n2"}', values: "1000x30" }
      - { series: 'process_open_fds{job="prometheus", instance="p"}', values: "900x30" }
      - { series: 'process_max_fds{job="prometheus", instance="p"}', values: "1000x30" }
    promql_expr_test:
      - { eval_time: 3m, expr: *firing, exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="FileDescriptorsRunOut"}', value: 1 }] }

  - name: CertificateEndsSoon, a week before (after 1 h here); RevocationListEndsSoon, a day before (after 2 h)
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_tls_file_end_timestamp_seconds{job="etcd", instance="n1", flag="cert-file", path="/a"}', values: "608400x160" }
      - { series: 'watchraft_tls_file_end_timestamp_seconds{job="etcd", instance="n1", flag="client-crl-file", path="/b"}', values: "93600x160" }
    promql_expr_test:
      - { eval_time: 55m, expr: *firing, exp_samples: [] }
      - { eval_time: 90m, expr: *firing, exp_samples: [{ labels: '{alertname="CertificateEndsSoon"}', value: 1 }] }
      - eval_time: 150m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="CertificateEndsSoon"}', value: 1 }
          - { labels: '{alertname="RevocationListEndsSoon"}', value: 1 }

  - name: HeapNearLimit, when it stays so; not for garbage that is about to be collected
    interval: 1m
    input_series:
      - *up1
      - { series: 'nodejs_heap_size_used_bytes{job="etcd", instance="n1"}', values: "800x40" }
      - { series: 'nodejs_heap_size_limit_bytes{job="etcd", instance="n1"}', values: "1000x40" }
      - { series: 'nodejs_heap_size_used_bytes{job="etcd", instance="n2"}', values: "900 900 500 900 900 500 900 900 500 900 900 500x30" }
      - { series: 'nodejs_heap_size_limit_bytes{job="etcd", instance="n2"}', values: "1000x40" }
    promql_expr_test:
      - { eval_time: 10m, expr: *firing, exp_samples: [] }
      - { eval_time: 30m, expr: *firing, exp_samples: [{ labels: '{alertname="HeapNearLimit"}', value: 1 }] }

  - name: ReplicaBehind, when it stays so, and not NoLeader; neither while one starts
    interval: 15s
    input_series:
      - *up1
      - { series: 'watchraft_replica_behind_seconds{job="replica", instance="r1"}', values: "0x4 5 20 35 0x40" }
      - { series: 'watchraft_replica_behind_seconds{job="replica", instance="r2"}', values: "0x8 15+15x40" }
      - { series: 'watchraft_replica_following{job="replica", instance="r2"}', values: "1x8 0x40" }
      - { series: 'etcd_server_has_leader{job="replica", instance="r2"}', values: "1x8 0x40" }
    promql_expr_test:
      - { eval_time: 3m, expr: *firing, exp_samples: [] }
      - { eval_time: 8m, expr: *firing, exp_samples: [{ labels: '{alertname="ReplicaBehind"}', value: 1 }] }

  - name: ArchiveBehind, when it lags and when it is gone; not for a restart
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_archive_lag_seconds{job="archive", instance="a1"}', values: "3x4 stale _ 3x4 60+60x9 3x9 stale" }
    promql_expr_test:
      - { eval_time: 6m, expr: *firing, exp_samples: [] }
      - { eval_time: 20m, expr: *firing, exp_samples: [{ labels: '{alertname="ArchiveBehind"}', value: 1 }] }
      - { eval_time: 30m, expr: *firing, exp_samples: [] }
      - { eval_time: 40m, expr: *firing, exp_samples: [{ labels: '{alertname="ArchiveBehind"}', value: 1 }] }

  - name: ArchiveBehind, when the archiver has never started
    interval: 1m
    input_series:
      - *up1
      - { series: 'up{job="archive", instance="a1"}', values: "0x10" }
    promql_expr_test:
      - { eval_time: 5m, expr: *firing, exp_samples: [{ labels: '{alertname="ArchiveBehind"}', value: 1 }] }

  - name: ArchiveBaseFailing, after an hour of failures
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_archive_errors_total{job="archive", instance="a1", source="base"}', values: "0+1x90" }
    promql_expr_test:
      - { eval_time: 50m, expr: *firing, exp_samples: [] }
      - { eval_time: 70m, expr: *firing, exp_samples: [{ labels: '{alertname="ArchiveBaseFailing"}', value: 1 }] }

  - name: RepairsRepeat, at the third rejoin in an hour under any leader; not for two, nor for compactions
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_repairs_total{job="etcd", instance="n1", action="rejoin"}', values: "0x10 1x10 2x100" }
      - { series: 'watchraft_repairs_total{job="etcd", instance="n2", action="rejoin"}', values: "0x40 1x80" }
      - { series: 'watchraft_repairs_total{job="etcd", instance="n1", action="compact"}', values: "0+1x120" }
    promql_expr_test:
      - { eval_time: 39m, expr: *firing, exp_samples: [] }
      - { eval_time: 45m, expr: *firing, exp_samples: [{ labels: '{alertname="RepairsRepeat"}', value: 1 }] }
      - { eval_time: 110m, expr: *firing, exp_samples: [] }

  - name: RepairBlocked, after five minutes; not while one replacement waits for another
    interval: 1m
    input_series:
      - *up1
      - { series: 'watchraft_repair_blocked{job="etcd", instance="n1", repair="rejoin"}', values: "1 1 stale _x10 1x20" }
    promql_expr_test:
      - { eval_time: 7m, expr: *firing, exp_samples: [] }
      - { eval_time: 25m, expr: *firing, exp_samples: [{ labels: '{alertname="RepairBlocked"}', value: 1 }] }
