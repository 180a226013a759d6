# When to wake somebody: critical now, warning in the morning. docs/alerts.md says for each what it means and what to do;
# deploy/prometheus/tests/ shows for each what raises it and what does not (promtool test rules).

groups:
  - name: watchraft.cluster
    rules:
      - alert: MemberDown
        # A pod that is Pending or deleted is no target and has no `up`. It shows as a member that the others know of.
        expr: |
          up{job="etcd"} == 0
            or max by (job) (count by (job, instance) (etcd_network_known_peers > 0)) > count by (job) (up{job="etcd"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ or $labels.instance \"A member without a scrape target\" }} does not respond"
          description: "Prometheus has had no response from {{ or $labels.instance \"a member\" }} for a minute. The others continue while they are more than half."
          runbook: docs/alerts.md#memberdown

      - alert: QuorumLost
        # The size of the cluster is the number of targets, or of the members that one of them knows. The last line is for no target at all.
        expr: |
          sum by (job) (up{job="etcd"}) <= count by (job) (up{job="etcd"}) / 2
            or sum by (job) (up{job="etcd"}) <= max by (job) (count by (job, instance) (etcd_network_known_peers > 0)) / 2
            or absent(up{job="etcd"}) * 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Only {{ $value }} members respond"
          description: "Half of the members or more are down: nothing can be written."
          runbook: docs/alerts.md#quorumlost

      - alert: NoLeader
        # A replica that is partitioned has an alert of its own.
        expr: etcd_server_has_leader == 0 unless on (job, instance) watchraft_replica_following
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          description: "{{ $labels.instance }} rejects writes and linearizable reads. If it is the only one, it is partitioned from the others."
          runbook: docs/alerts.md#noleader

      - alert: LeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} changes of leader in a quarter of an hour"
          description: "Each costs about a second without writes. Members lose sight of the leader: a slow network, a slow disk, or too little CPU time."
          runbook: docs/alerts.md#leaderchangesoften

      - alert: PeerDisconnected
        # The last line removes the member itself, which is among its known peers.
        expr: |
          (etcd_network_known_peers > 0 unless etcd_network_active_peers > 0)
            unless on (job, instance, Remote)
              label_replace(group by (job, instance, Local) (etcd_network_known_peers), "Remote", "$1", "Local", "(.*)")
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach member {{ $labels.Remote }}"
          description: "The link from {{ $labels.instance }} to member {{ $labels.Remote }} is down."
          runbook: docs/alerts.md#peerdisconnected

      - alert: PeerSlow
        expr: histogram_quantile(0.99, sum by (job, instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket[5m]))) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} waits {{ $value | humanizeDuration }} for member {{ $labels.To }}"
          description: "One in a hundred messages from {{ $labels.instance }} to member {{ $labels.To }} takes more than 150 ms to be acknowledged. An election begins after a second of silence."
          runbook: docs/alerts.md#peerslow

      - alert: ProposalsFailing
        expr: increase(etcd_server_proposals_failed_total[15m]) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} writes failed on {{ $labels.instance }} in a quarter of an hour"
          description: "Writes that clients sent to {{ $labels.instance }} found no leader, or were not committed in time."
          runbook: docs/alerts.md#proposalsfailing

      - alert: ApplyBehind
        expr: etcd_server_proposals_committed_total - etcd_server_proposals_applied_total > 5000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | printf \"%.0f\" }} entries behind what is committed"
          description: "What is committed is not yet in the store of {{ $labels.instance }}: reads and watches there are late."
          runbook: docs/alerts.md#applybehind

      - alert: CallsFailing
        expr: |
          sum by (job, instance, grpc_service, grpc_method) (
            rate(grpc_server_handled_total{grpc_code=~"Unknown|DeadlineExceeded|ResourceExhausted|Internal|Unavailable|DataLoss"}[5m])
          )
            / sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total[5m]))
            > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.grpc_method }} on {{ $labels.instance }} fail"
          description: "More than one in twenty calls of {{ $labels.grpc_service }}/{{ $labels.grpc_method }} ends with an error of the server."
          runbook: docs/alerts.md#callsfailing

  - name: watchraft.watch
    rules:
      - alert: SlowWatchersStay
        expr: etcd_debugging_mvcc_slow_watcher_total > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} watchers on {{ $labels.instance }} do not catch up"
          description: "For ten minutes some watcher on {{ $labels.instance }} has been behind the store. When what it has not read yet is compacted, it is cancelled."
          runbook: docs/alerts.md#slowwatchersstay

      - alert: PendingEventsGrow
        expr: etcd_debugging_mvcc_pending_events_total > 10000 and deriv(etcd_debugging_mvcc_pending_events_total[10m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} events wait on {{ $labels.instance }}, and more and more"
          description: "{{ $labels.instance }} produces events faster than it can send them."
          runbook: docs/alerts.md#pendingeventsgrow

  - name: watchraft.store
    rules:
      - alert: AlarmRaised
        expr: max by (job, server_id, alarm_type) (etcd_debugging_server_alarms) == 1
        labels: { severity: critical }
        annotations:
          summary: "Alarm {{ $labels.alarm_type }} of member {{ $labels.server_id }}"
          description: "NOSPACE: the store is full and writes are rejected. CORRUPT: the stores of two members differ."
          runbook: docs/alerts.md#alarmraised

      - alert: DiskFull
        expr: max by (job, instance, part, path) (watchraft_disk_full) == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full: {{ $labels.path }}"
          description: "There is no space for the {{ $labels.part }} in {{ $labels.path }}. {{ $labels.instance }} rejects writes until there is."
          runbook: docs/alerts.md#diskfull

      - alert: DiskFailed
        expr: max by (job, instance, part, path) (watchraft_disk_failed) == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} has failed: {{ $labels.path }}"
          description: "The {{ $labels.part }} in {{ $labels.path }} cannot be written. {{ $labels.instance }} rejects writes until it is restarted."
          runbook: docs/alerts.md#diskfailed

      - alert: DatabaseNearQuota
        # A quota of 0 is none.
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its quota"
          description: "At the quota writes are rejected until space is made."
          runbook: docs/alerts.md#databasenearquota

      - alert: MemoryNearQuota
        # A quota of 0 is none.
        expr: |
          watchraft_data_memory_bytes / (watchraft_data_memory_quota_bytes > 0) > 0.8
            or watchraft_data_heap_bytes / (watchraft_data_heap_quota_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The keys and leases of {{ $labels.instance }} take {{ $value | humanizePercentage }} of the memory that they may"
          description: "At the quota writes are rejected until keys are deleted and compacted, or leases end."
          runbook: docs/alerts.md#memorynearquota

      - alert: FsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a sync"
          description: "Every write waits for a sync of the log on a majority of members. 10 ms is good."
          runbook: docs/alerts.md#fsyncslow

  - name: watchraft.repair
    rules:
      - alert: RepairsRepeat
        # Compactions repeat by design, so only rejoins and disarmed alarms count.
        expr: sum by (job, action) (increase(watchraft_repairs_total{action=~"rejoin|disarm"}[1h])) > 2.5
        labels: { severity: warning }
        annotations:
          summary: "The automatic repair {{ $labels.action }} was needed {{ $value | printf \"%.0f\" }} times in an hour"
          description: "rejoin: members keep losing their data. disarm: clients fill the store faster than space is recovered."
          runbook: docs/alerts.md#repairsrepeat

      - alert: RepairBlocked
        expr: max by (job, repair) (watchraft_repair_blocked) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The automatic repair {{ $labels.repair }} cannot proceed"
          description: "The console and the log line 'automatic repair cannot proceed' have the reason."
          runbook: docs/alerts.md#repairblocked

  - name: watchraft.replica
    rules:
      - alert: ReplicaBehind
        expr: watchraft_replica_behind_seconds > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind its upstream"
          description: "Reads and watches at {{ $labels.instance }} show the state of then. Writes through it fail if the upstream cannot be reached."
          runbook: docs/alerts.md#replicabehind

  - name: watchraft.archive
    rules:
      - alert: ArchiveBehind
        # The second line is for an archiver that has stopped reporting, even if its target is gone; the third for one that never has.
        expr: |
          watchraft_archive_lag_seconds > 120
            or (max by (job) (max_over_time(watchraft_archive_lag_seconds[1d])) unless on (job) watchraft_archive_lag_seconds)
            or up{job="archive"} == 0 unless on (job) max_over_time(watchraft_archive_lag_seconds[1d])
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "The archive of job {{ $labels.job }} is not current"
          description: "Changes of the last minutes are in no backup. The archiver is down, or cannot reach its target or the cluster."
          runbook: docs/alerts.md#archivebehind

      - alert: ArchiveBaseFailing
        expr: increase(watchraft_archive_errors_total{source="base"}[15m]) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot take a base snapshot"
          description: "Changes are still archived, but nothing expires, and a restore takes longer and has older users."
          runbook: docs/alerts.md#archivebasefailing

  - name: watchraft.process
    rules:
      - alert: EventLoopHeld
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(watchraft_event_loop_delay_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The event loop of {{ $labels.instance }} is blocked for {{ $value | humanizeDuration }}"
          description: "While it is blocked the member receives and sends nothing, heartbeats included."
          runbook: docs/alerts.md#eventloopheld

      - alert: FileDescriptorsRunOut
        expr: process_open_fds{job="etcd"} / process_max_fds{job="etcd"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptors in use"
          description: "Without one, no connection is taken and no file of the log begun."
          runbook: docs/alerts.md#filedescriptorsrunout

      - alert: CertificateEndsSoon
        expr: watchraft_tls_file_end_timestamp_seconds{flag!~".*crl-file"} - time() < 7 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.path }} of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "From then on nobody who checks the certificate connects to {{ $labels.instance }}."
          runbook: docs/alerts.md#certificateendssoon

      - alert: RevocationListEndsSoon
        expr: watchraft_tls_file_end_timestamp_seconds{flag=~".*crl-file"} - time() < 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.path }} of {{ $labels.instance }} should be replaced in {{ $value | humanizeDuration }}"
          description: "The revocation list stays in use after its date, but does not know what was revoked since."
          runbook: docs/alerts.md#revocationlistendssoon

      - alert: HeapNearLimit
        expr: nodejs_heap_size_used_bytes{job="etcd"} / nodejs_heap_size_limit_bytes{job="etcd"} > 0.75
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory that Node gives it"
          description: "At the limit the process ends, and ends again at each start, for it needs as much to begin. All members hold the same."
          runbook: docs/alerts.md#heapnearlimit
