# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a healthy cluster with a one-minute restart raises no alert
    interval: 1m
    input_series:
      - {series: 'up{job="torc", instance="a"}', values: 1x30 0 1x30}
      - {series: 'up{job="other", instance="x"}', values: 0x60}
      - {series: 'torc_peer_up{job="torc", instance="b", peer="0"}', values: 1x30 0 1x30}
      - {series: 'torc_ready{job="torc", instance="a"}', values: 1x30 0 0 1x30}
      - {series: 'torc_commands_total{job="torc", instance="a", command="get", outcome="ok"}', values: 0+10000x60}
      - {series: 'torc_failures_total{job="torc", instance="a", error="TIMEOUT"}', values: 0+10x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="get", le="0.002048"}', values: 0+1000x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="get", le="+Inf"}', values: 0+1000x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="blpop", le="8.388608"}', values: 0+1000x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="blpop", le="+Inf"}', values: 0+2000x60}
      - {series: 'torc_disk_full{job="torc", instance="a", shard="0"}', values: 0x60}
      - {series: 'torc_memory_full{job="torc", instance="a", shard="0"}', values: 0x60}
      - {series: 'torc_failures_total{job="torc", instance="a", error="OOM"}', values: 0x30 1x30}
      - {series: 'torc_expiry_lag_seconds{job="torc", instance="a"}', values: 0.1x30 90 30 0.1x30}
      - {series: 'torc_tombstone_collection_lag_seconds{job="torc", instance="a"}', values: 0x30 30 90 0x30}
      - {series: 'torc_compaction_backlog_bytes{job="torc", instance="a", shard="0"}', values: 1e9x30 5e9x5 1e9x30}
      - {series: 'torc_live_bytes{job="torc", instance="a", shard="0"}', values: 1e10x60}
      - {series: 'torc_disk_free_bytes{job="torc", instance="a"}', values: 200x60}
      - {series: 'torc_disk_size_bytes{job="torc", instance="a"}', values: 1000x60}
      - {series: 'torc_partitions_incomplete{job="torc", instance="a"}', values: 256-2x60}
      - {series: 'torc_partitions_unavailable{job="torc", instance="a"}', values: 0x30 256 0x30}
      - {series: 'torc_events_total{job="torc", instance="a", event="hint_refused"}', values: 7x60}
      - {series: 'torc_events_total{job="torc", instance="a", event="hint_stored"}', values: 0+5x60}
      - {series: 'torc_segments_damaged{job="torc", instance="a", shard="0"}', values: 0x60}
      - {series: 'torc_clock_trusted{job="torc", instance="a"}', values: 1x60}
      - {series: 'torc_dc_behind_seconds{job="torc", instance="a", dc="dc2"}', values: 0.2x60}
      - {series: 'torc_index_parts_given_up{job="torc", instance="a"}', values: 0x60}
      - {series: 'torc_tls_expiry_timestamp_seconds{job="torc", instance="a", certificate="node"}', values: 9000000x60}
      - {series: 'torc_tls_files_bad{job="torc", instance="a"}', values: 0x60}
      - {series: 'torc_load_share{job="torc", instance="a", resource="processor"}', values: 0.6x60}
      - {series: 'torc_backup_problem{job="torc", instance="a"}', values: 0x30 1 0x30}
      - {series: 'torc_backup_archive_gaps_total{job="torc", instance="a"}', values: 1x60}
      - {series: 'torc_feed_lag_seconds{job="torc", instance="a", feed="f", group="g"}', values: 2x60}
      - {series: 'torc_feed_gap{job="torc", instance="a", feed="f", group="h"}', values: 0x60}
      - {series: 'torc_feed_broken{job="torc", instance="a", feed="f"}', values: 0x60}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 1h, exp_samples: []}

  - name: each problem raises its alert once
    interval: 1m
    input_series:
      - {series: 'up{job="torc", instance="a"}', values: 1x60}
      - {series: 'up{job="torc", instance="c"}', values: 0x60}
      - {series: 'torc_peer_up{job="torc", instance="a", peer="2"}', values: 0x60}
      - {series: 'torc_peer_up{job="torc", instance="b", peer="2"}', values: 0x60}
      - {series: 'torc_ready{job="torc", instance="a"}', values: 0x60}
      - {series: 'torc_ready{job="torc", instance="b"}', values: 1x60}
      - {series: 'torc_commands_total{job="torc", instance="a", command="get", outcome="ok"}', values: 0+1000x60}
      - {series: 'torc_failures_total{job="torc", instance="a", error="TIMEOUT"}', values: 0+50x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="get", le="0.131072"}', values: 0+900x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="get", le="0.524288"}', values: 0+1000x60}
      - {series: 'torc_command_seconds_bucket{job="torc", instance="a", command="get", le="+Inf"}', values: 0+1000x60}
      - {series: 'torc_disk_full{job="torc", instance="a", shard="0"}', values: 1x60}
      - {series: 'torc_disk_full{job="torc", instance="a", shard="1"}', values: 1x60}
      - {series: 'torc_memory_full{job="torc", instance="a", shard="0"}', values: 1x60}
      - {series: 'torc_failures_total{job="torc", instance="a", error="OOM"}', values: 0+1x60}
      - {series: 'torc_expiry_lag_seconds{job="torc", instance="a"}', values: 15x60}
      - {series: 'torc_tombstone_collection_lag_seconds{job="torc", instance="a"}', values: 0+60x60}
      - {series: 'torc_compaction_backlog_bytes{job="torc", instance="a", shard="0"}', values: 3e8x60}
      - {series: 'torc_live_bytes{job="torc", instance="a", shard="0"}', values: 1e9x60}
      - {series: 'torc_compaction_backlog_bytes{job="torc", instance="a", shard="1"}', values: 3e8x60}
      - {series: 'torc_live_bytes{job="torc", instance="a", shard="1"}', values: 1e9x60}
      - {series: 'torc_disk_free_bytes{job="torc", instance="b"}', values: 280-2x60}
      - {series: 'torc_disk_size_bytes{job="torc", instance="b"}', values: 1000x60}
      - {series: 'torc_partitions_incomplete{job="torc", instance="a"}', values: 12x60}
      - {series: 'torc_events_total{job="torc", instance="a", event="hint_refused"}', values: 0+1x60}
      - {series: 'torc_segments_damaged{job="torc", instance="a", shard="0"}', values: 1x60}
      - {series: 'torc_clock_trusted{job="torc", instance="a"}', values: 0x60}
      - {series: 'torc_dc_behind_seconds{job="torc", instance="a", dc="dc2"}', values: 0+60x60}
      - {series: 'torc_index_parts_given_up{job="torc", instance="a"}', values: 1x60}
      - {series: 'torc_tls_expiry_timestamp_seconds{job="torc", instance="a", certificate="node"}', values: 600000x60}
      - {series: 'torc_tls_files_bad{job="torc", instance="a"}', values: 1x60}
      - {series: 'torc_load_share{job="torc", instance="a", resource="processor"}', values: 0.95x60}
      - {series: 'torc_backup_problem{job="torc", instance="a"}', values: 1x60}
      - {series: 'torc_backup_archive_gaps_total{job="torc", instance="a"}', values: 0x30 1x30}
      - {series: 'torc_feed_lag_seconds{job="torc", instance="a", feed="f", group="g"}', values: 0+60x60}
      - {series: 'torc_feed_gap{job="torc", instance="a", feed="f", group="h"}', values: 1x60}
      - {series: 'torc_feed_broken{job="torc", instance="a", feed="f"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="TorcNodeNotScraped"}', value: 1}
          - {labels: '{alertname="TorcMemberDown"}', value: 1}
          - {labels: '{alertname="TorcNodeNotReady"}', value: 1}
          - {labels: '{alertname="TorcRequestsFail"}', value: 1}
          - {labels: '{alertname="TorcLatencyHigh"}', value: 1}
          - {labels: '{alertname="TorcDiskFull"}', value: 1}
          - {labels: '{alertname="TorcDiskFillsUp"}', value: 1}
          - {labels: '{alertname="TorcMemoryFull"}', value: 1}
          - {labels: '{alertname="TorcExpiryBehind"}', value: 1}
          - {labels: '{alertname="TorcTombstoneCollectionBehind"}', value: 1}
          - {labels: '{alertname="TorcCompactionBehind"}', value: 1}
          - {labels: '{alertname="TorcCatchingUpStalls"}', value: 1}
          - {labels: '{alertname="TorcHintsRefused"}', value: 1}
          - {labels: '{alertname="TorcDiskDamaged"}', value: 1}
          - {labels: '{alertname="TorcClockWrong"}', value: 1}
          - {labels: '{alertname="TorcDataCentreBehind"}', value: 1}
          - {labels: '{alertname="TorcIndexGivenUp"}', value: 1}
          - {labels: '{alertname="TorcCertificateExpires"}', value: 1}
          - {labels: '{alertname="TorcTlsFilesBad"}', value: 1}
          - {labels: '{alertname="TorcNodesBusy"}', value: 1}
          - {labels: '{alertname="TorcBackupTrouble"}', value: 1}
          - {labels: '{alertname="TorcArchiveGap"}', value: 1}
          - {labels: '{alertname="TorcFeedConsumerBehind"}', value: 1}
          - {labels: '{alertname="TorcFeedConsumerLostEntries"}', value: 1}
          - {labels: '{alertname="TorcFeedBroken"}', value: 1}

  - name: all nodes of one cluster are down
    interval: 1m
    input_series:
      - {series: 'up{job="torc", instance="a"}', values: 1x9 0x20}
      - {series: 'up{job="torc", instance="b"}', values: 1x9 0x20}
      - {series: 'up{job="torc", instance="c"}', values: 1x9 0x20}
      - {series: 'torc_ready{job="torc", instance="a"}', values: 1x9 stale}
      - {series: 'up{job="torc-2", instance="x"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TorcClusterDown", job="torc"}', value: 1}

  - name: two nodes are down, and the third is not ready and has no clients
    interval: 1m
    input_series:
      - {series: 'up{job="torc", instance="a"}', values: 1x30}
      - {series: 'up{job="torc", instance="b"}', values: 0x30}
      - {series: 'up{job="torc", instance="c"}', values: 0x30}
      - {series: 'torc_ready{job="torc", instance="a"}', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TorcNoNodeReady", job="torc"}', value: 1}

  - name: the remaining nodes are ready, but some partitions have no quorum
    interval: 1m
    input_series:
      - {series: 'up{job="torc", instance="a"}', values: 1x30}
      - {series: 'torc_ready{job="torc", instance="a"}', values: 1x30}
      - {series: 'torc_partitions_unavailable{job="torc", instance="a"}', values: 77x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TorcPartitionsUnavailable", job="torc"}', value: 1}

  - name: only a node that is cut off, and so not ready, lacks quorums
    interval: 1m
    input_series:
      - {series: 'torc_ready{job="torc", instance="a"}', values: 1x30}
      - {series: 'torc_ready{job="torc", instance="b"}', values: 0x30}
      - {series: 'torc_partitions_unavailable{job="torc", instance="a"}', values: 0x30}
      - {series: 'torc_partitions_unavailable{job="torc", instance="b"}', values: 256x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples: []

  - name: the targets of one cluster vanish, and another cluster stops pushing by OTLP
    interval: 1m
    input_series:
      - {series: 'up{job="torc", instance="a"}', values: 1x9 stale}
      - {series: 'torc_ready{job="torc", instance="a"}', values: 1x9 stale}
      - {series: 'torc_ready{job="torc-pushed", instance="p"}', values: 1x9}
      - {series: 'torc_ready{job="torc-2", instance="x"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TorcClusterVanished", job="torc"}', value: 1}
          - {labels: '{alertname="TorcClusterVanished", job="torc-pushed"}', value: 1}

  - name: a node that is full only for moments refuses few of its requests
    interval: 1m
    input_series:
      - {series: 'torc_ready{job="torc", instance="a"}', values: 1x30}
      - {series: 'torc_memory_full{job="torc", instance="a", shard="0"}', values: 0x30}
      - {series: 'torc_commands_total{job="torc", instance="a", command="get", outcome="ok"}', values: 0+10000x30}
      - {series: 'torc_failures_total{job="torc", instance="a", error="OOM"}', values: 0+5x30}
    promql_expr_test:
      - expr: count by (alertname, error) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TorcSpaceRefusals", error="OOM"}', value: 1}

  - name: no cluster was ever found
    interval: 1m
    input_series:
      - {series: 'up{job="other", instance="x"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TorcMetricsAbsent"}', value: 1}
