# Alerts for Torc. They take each cluster to be one job, whose name begins with "torc".
# critical: clients are refused. warning: they are served, and somebody has to see to it.
groups:
  - name: torc
    rules:
      - alert: TorcClusterDown
        expr: max by (job) (up{job=~"torc.*"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers"
          description: Start the nodes. If they are running, check the route to their HTTP ports and Prometheus's password.

      - alert: TorcNoNodeReady
        expr: max by (job) (torc_ready) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} is ready"
          description: The /readyz page of each node says why. Usually too few nodes are up for a quorum.

      # Only ready nodes count: one that is cut off sees no quorum anywhere, but gets no clients.
      - alert: TorcPartitionsUnavailable
        expr: max by (job) (torc_partitions_unavailable and on (job, instance) torc_ready == 1) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have too few replicas to serve requests"
          description: Bring back the nodes that torc status lists as down.

      # Service discovery may drop targets, and nodes that push by OTLP have no series "up".
      - alert: TorcClusterVanished
        expr: group by (job) (last_over_time(torc_ready[1d])) unless on (job) (torc_ready or up)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "All nodes of {{ $labels.job }} have vanished from monitoring"
          description: Check the nodes, and service discovery or the collector. If you removed the cluster, silence this for a day.

      # Unlike the rule above, this one needs no history, and does not resolve after a day.
      - alert: TorcMetricsAbsent
        expr: absent(up{job=~"torc.*"}) and absent(torc_ready)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no target and no metrics of any Torc cluster
          description: Check the nodes, and the scrape configuration or the collector.

      - alert: TorcNodeNotScraped
        expr: up{job=~"torc.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start it again. If it runs, look at the way to its HTTP port and at Prometheus's password.

      - alert: TorcMemberDown
        expr: min by (job, peer) (torc_peer_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is down or cut off"
          description: Start it again with the same command and data. Remove it only if it is gone for ever.

      - alert: TorcNodeNotReady
        expr: torc_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: Its /readyz says why.

      - alert: TorcRequestsFail
        expr: sum by (job) (rate(torc_failures_total[5m])) / sum by (job) (rate(torc_commands_total[5m])) > 0.01
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the commands of {{ $labels.job }} time out or are refused"
          description: The dashboard of any node, or torc status, says why and what to do.

      - alert: TorcLatencyHigh
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(torc_command_seconds_bucket{command=~"get|set|incr|hget|hset"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Simple commands at {{ $labels.instance }} take more than 100 ms at p99"
          description: Look at the slow requests, the hot keys and the load of each node in the dashboard.

      - alert: TorcDiskFull
        expr: max by (job, instance) (torc_disk_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: Free space, or enlarge the disk. The node notices by itself.

      - alert: TorcDiskFillsUp
        expr: torc_disk_free_bytes / torc_disk_size_bytes < 0.05 or (torc_disk_free_bytes / torc_disk_size_bytes < 0.3 and predict_linear(torc_disk_free_bytes[1h], 6 * 3600) < 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within six hours"
          description: Free space, enlarge the disk, or add nodes.

      - alert: TorcMemoryFull
        expr: max by (job, instance) (torc_memory_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes for lack of memory"
          description: Delete keys, raise maxmemory, or add nodes.

      - alert: TorcCatchingUpStalls
        expr: torc_partitions_incomplete > 0 and delta(torc_partitions_incomplete[15m]) >= 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} copies of {{ $labels.instance }} do not count, and get no fewer"
          description: They may wait for a node that is down. Stop no other node.

      - alert: TorcHintsRefused
        expr: sum by (job, instance) (increase(torc_events_total{event="hint_refused"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps no more writes for a node that is down"
          description: Bring that node back, or raise hint-bytes-max.

      - alert: TorcDiskDamaged
        expr: sum by (job, instance) (torc_segments_damaged) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has damaged files"
          description: The rows are fetched from other replicas. Ask why the disk does that; the node's log names the files.

      - alert: TorcClockWrong
        expr: torc_clock_trusted == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong"
          description: Set it right, and run NTP.

      - alert: TorcDataCentreBehind
        expr: max by (job, dc) (torc_dc_behind_seconds) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Data centre {{ $labels.dc }} of {{ $labels.job }} is behind"
          description: Look at the network to it. It catches up by itself.

      - alert: TorcIndexGivenUp
        expr: torc_index_parts_given_up > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no room for an index"
          description: Raise index-memory-max, or drop an index.

      - alert: TorcCertificateExpires
        expr: torc_tls_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within two weeks"
          description: Put a new one in its place; the node reads it by itself.

      - alert: TorcTlsFilesBad
        expr: torc_tls_files_bad == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its files of TLS, and would not start with them"
          description: Its log says what is wrong with them.

      - alert: TorcNodesBusy
        expr: avg by (job) (torc_load_share{resource="processor"}) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} are {{ $value | humanizePercentage }} busy"
          description: Add nodes. If the cluster scales by itself, torc autoscale says why it does not now.

      - alert: TorcBackupTrouble
        expr: max by (job) (torc_backup_problem) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Backups of {{ $labels.job }} fail, are overdue, or their archive is behind"
          description: torc backup status says what is wrong.

      - alert: TorcArchiveGap
        expr: sum by (job) (increase(torc_backup_archive_gaps_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} broke off: some moments cannot be restored"
          description: Mend the cause that torc backup status names, then take a backup.
