# Alerts for Torc. They assume one job per cluster, with a name that begins with "torc".
# critical: client requests are refused. warning: requests are served, but the cluster needs attention.
groups:
  - name: torc
    rules:
      - alert: TorcClusterDown
        expr: max by (job) (up{job=~"torc.*"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} is responding"
          description: Start the nodes. If they are running, check the route to their HTTP ports and Prometheus's password.

      - alert: TorcNoNodeReady
        expr: max by (job) (torc_ready) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} is ready"
          description: The /readyz page of each node shows the reason. Usually too few nodes are up for a quorum.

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
          summary: "{{ $labels.instance }} is not responding"
          description: Restart the node. If it is running, check the route to its HTTP port and Prometheus's password.

      - alert: TorcMemberDown
        expr: min by (job, peer) (torc_peer_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is down or unreachable"
          description: Restart it with the same command and data directory. Remove it only if it is permanently lost.

      - alert: TorcNodeNotReady
        expr: torc_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: The node's /readyz page shows the reason.

      - alert: TorcRequestsFail
        expr: sum by (job) (rate(torc_failures_total[5m])) / sum by (job) (rate(torc_commands_total[5m])) > 0.01
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the commands of {{ $labels.job }} time out or are refused"
          description: Run torc status, or open the dashboard of any node, to see the cause and what to do.

      - alert: TorcLatencyHigh
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(torc_command_seconds_bucket{command=~"get|set|incr|hget|hset"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Simple commands at {{ $labels.instance }} take more than 100 ms at p99"
          description: Check the slow requests, the hot keys and the load of each node in the dashboard.

      - alert: TorcDiskFull
        expr: max by (job, instance) (torc_disk_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: Free some space or enlarge the disk. The node resumes automatically.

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
          summary: "{{ $labels.instance }} is out of memory and refuses writes"
          description: Delete keys, raise maxmemory, or add nodes.

      # A node that frees space as fast as it fills is full only for moments, which the two gauges would miss.
      - alert: TorcSpaceRefusals
        expr: >-
          sum by (job, error) (increase(torc_failures_total{error=~"OOM|DISKFULL"}[3m])) > 0
          unless on (job) (ALERTS{alertname=~"TorcDiskFull|TorcMemoryFull", alertstate="firing"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} keeps refusing requests with {{ $labels.error }}"
          description: Raise the limit that the error names, free disk space, or add nodes.

      - alert: TorcExpiryBehind
        expr: torc_expiry_lag_seconds > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still stores keys that expired {{ $value | humanizeDuration }} ago"
          description: Start any node that is down. Check the machines' CPUs and disks, and add nodes if they are busy.

      - alert: TorcTombstoneCollectionBehind
        expr: torc_tombstone_collection_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tombstone collection on {{ $labels.instance }} is {{ $value | humanizeDuration }} overdue"
          description: Start or remove any node that is down, and check that all nodes are connected and in sync.

      - alert: TorcCompactionBehind
        expr: sum by (job, instance) (torc_compaction_backlog_bytes > 128 * 2^20 + torc_live_bytes / 8)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Compaction on {{ $labels.instance }} is {{ $value | humanize1024 }}B behind, and may slow writes"
          description: Check the disk's throughput. Write less, use faster disks, or add nodes.

      - alert: TorcCatchingUpStalls
        expr: torc_partitions_incomplete > 0 and delta(torc_partitions_incomplete[15m]) >= 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are out of sync and not making progress"
          description: They may be waiting for a node that is down. Do not stop another node.

      - alert: TorcHintsRefused
        expr: sum by (job, instance) (increase(torc_events_total{event="hint_refused"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has stopped storing hints for a node that is down"
          description: Bring that node back, or raise hint-bytes-max.

      - alert: TorcDiskDamaged
        expr: sum by (job, instance) (torc_segments_damaged) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has damaged files"
          description: The data is fetched again from other replicas. Check the disk; the node's log names the files.

      - alert: TorcClockWrong
        expr: torc_clock_trusted == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong"
          description: Correct the clock, and run NTP.

      - alert: TorcDataCentreBehind
        expr: max by (job, dc) (torc_dc_behind_seconds) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Data center {{ $labels.dc }} of {{ $labels.job }} is behind"
          description: Check the network to that data center. It catches up automatically.

      - alert: TorcIndexGivenUp
        expr: torc_index_parts_given_up > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has too little memory for an index"
          description: Raise index-memory-max, or drop an index.

      - alert: TorcCertificateExpires
        expr: torc_tls_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within two weeks"
          description: Replace the certificate file. The node reloads it automatically.

      - alert: TorcTlsFilesBad
        expr: torc_tls_files_bad == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its TLS files, and would fail to restart with them"
          description: The node's log shows what is wrong with the files.

      - alert: TorcNodesBusy
        expr: avg by (job) (torc_load_share{resource="processor"}) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} are {{ $value | humanizePercentage }} busy"
          description: Add nodes. If autoscaling is on, torc autoscale shows why it is not adding any.

      - alert: TorcBackupTrouble
        expr: max by (job) (torc_backup_problem) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Backups of {{ $labels.job }} fail, are overdue, or their archive is behind"
          description: Run torc backup status to see the problem.

      - alert: TorcArchiveGap
        expr: sum by (job) (increase(torc_backup_archive_gaps_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} has a gap, so some points in time cannot be restored"
          description: Fix the cause that torc backup status reports, then take a backup.

      - alert: TorcFeedBroken
        expr: max by (job, feed) (torc_feed_broken) > 0
        labels: {severity: warning}
        annotations:
          summary: "Feed {{ $labels.feed }} may lack entries, so its consumers get errors"
          description: Drop the feed, create it again with a snapshot, and resynchronize its consumers.

      - alert: TorcFeedConsumerLostEntries
        expr: max by (job, feed, group) (torc_feed_gap) > 0
        labels: {severity: warning}
        annotations:
          summary: "Retention removed entries of feed {{ $labels.feed }} before group {{ $labels.group }} had them"
          description: Resynchronize its consumers and move the group with XGROUP SETID, or delete it if it is unused.

      - alert: TorcFeedConsumerBehind
        expr: max by (job, feed, group) (torc_feed_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of feed {{ $labels.feed }} is {{ $value | humanizeDuration }} behind"
          description: Check its consumers before retention removes unread entries. See torc feed list.
