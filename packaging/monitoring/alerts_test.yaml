# Tests that each alert fires: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="zabkeeper",instance="a"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperServerDown", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'up{job="zabkeeper",instance="a"}', values: '1x20'}
      - {series: 'up{job="zabkeeper",instance="b"}', values: '1x20'}
      - {series: 'is_leader{job="zabkeeper",instance="a"}', values: '0x20'}
      - {series: 'is_leader{job="zabkeeper",instance="b"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperNoLeader", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{value: 1}]
  - interval: 1m # all servers are down
    input_series:
      - {series: 'up{job="zabkeeper",instance="a"}', values: '1x5 0x20'}
      - {series: 'is_leader{job="zabkeeper",instance="a"}', values: '1x5 stale'}
      - {series: 'up{job="zabkeeper",instance="b"}', values: '1x5 0x20'}
      - {series: 'is_leader{job="zabkeeper",instance="b"}', values: '0x5 stale'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperNoLeader", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count(ALERTS{alertname="ZabkeeperNoLeader", alertstate="firing", severity="critical"})
        eval_time: 10m
        exp_samples: [{value: 1}]
  - interval: 1m # one of two clusters has no leader
    input_series:
      - {series: 'up{job="zabkeeper",cluster="one",instance="a"}', values: '1x20'}
      - {series: 'is_leader{job="zabkeeper",cluster="one",instance="a"}', values: '1x20'}
      - {series: 'up{job="zabkeeper",cluster="two",instance="b"}', values: '1x20'}
      - {series: 'is_leader{job="zabkeeper",cluster="two",instance="b"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ZabkeeperNoLeader", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cluster="two"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'is_serving{job="zabkeeper",instance="a"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperNotServing", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'quorum_size{job="zabkeeper",instance="a"}', values: '5x20'}
      - {series: 'is_leader{job="zabkeeper",instance="a"}', values: '1x20'}
      - {series: 'spare_voters{job="zabkeeper",instance="a"}', values: '0x20'}
      - {series: 'synced_followers{job="zabkeeper",instance="a"}', values: '4x20'}
      - {series: 'quorum_size{job="zabkeeper",instance="healthy"}', values: '3x20'}
      - {series: 'is_leader{job="zabkeeper",instance="healthy"}', values: '1x20'}
      - {series: 'spare_voters{job="zabkeeper",instance="healthy"}', values: '1x20'}
      - {series: 'synced_followers{job="zabkeeper",instance="silent"}', values: '1x20'}
      - {series: 'quorum_size{job="zabkeeper",instance="silent"}', values: '3x20'}
      - {series: 'is_leader{job="zabkeeper",instance="silent"}', values: '1x20'}
      - {series: 'quorum_size{job="zabkeeper",instance="follower"}', values: '5x20'}
      - {series: 'is_leader{job="zabkeeper",instance="follower"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperNoSpareServer", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="a"}', value: 1}, {labels: '{instance="silent"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'disk_stuck_seconds{job="zabkeeper",instance="a"}', values: '0 3 63'}
      - {series: 'disk_stuck_seconds{job="zabkeeper",instance="b"}', values: '0 3 63'}
      - {series: 'trouble{job="zabkeeper",instance="b",code="disk_full",severity="critical"}', values: '1x2'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperDiskFull", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{instance="b"}', value: 1}]
      - expr: count(ALERTS{alertname="ZabkeeperDiskStuck", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'members_differ{job="zabkeeper",instance="a"}', values: '1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperMembersDiffer", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'quotas_refusing{job="zabkeeper",instance="a"}', values: '0x4 1x4 0x20'}
      - {series: 'quotas_refusing{job="zabkeeper",instance="b"}', values: '0x4 2x4 0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperQuotaExceeded", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{value: 1}]
      - expr: count(ALERTS{alertname="ZabkeeperQuotaExceeded", alertstate="firing"})
        eval_time: 20m
        exp_samples: []
  - interval: 1m
    input_series:
      - {series: 'fsync_duration_seconds_bucket{job="zabkeeper",instance="a",le="0.25"}', values: '0x30'}
      - {series: 'fsync_duration_seconds_bucket{job="zabkeeper",instance="a",le="1"}', values: '0+9x30'}
      - {series: 'fsync_duration_seconds_bucket{job="zabkeeper",instance="a",le="+Inf"}', values: '0+9x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperSlowDisk", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'write_duration_seconds_bucket{job="zabkeeper",instance="a",le="1"}', values: '0x30'}
      - {series: 'write_duration_seconds_bucket{job="zabkeeper",instance="a",le="4"}', values: '0+9x30'}
      - {series: 'write_duration_seconds_bucket{job="zabkeeper",instance="a",le="+Inf"}', values: '0+9x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperSlowWrites", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'outstanding_requests{job="zabkeeper",instance="a"}', values: '2000x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperRequestsPileUp", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'looking_count{job="zabkeeper",instance="a"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperManyElections", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'jvm_pause_time_ms_count{job="zabkeeper",instance="a"}', values: '0+1x30'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperPauses", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{value: 1}]
  - interval: 1m
    input_series:
      - {series: 'open_file_descriptor_count{job="zabkeeper",instance="a"}', values: '90x20'}
      - {series: 'max_file_descriptor_count{job="zabkeeper",instance="a"}', values: '100x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ZabkeeperFilesRunOut", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{value: 1}]
  - interval: 1m # a healthy standalone server
    input_series:
      - {series: 'up{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'is_leader{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'is_serving{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'members_differ{job="zabkeeper",instance="a"}', values: '0x30'}
      - {series: 'quorum_size{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'spare_voters{job="zabkeeper",instance="a"}', values: '0x30'}
    promql_expr_test:
      - expr: count(ALERTS)
        eval_time: 20m
        exp_samples: []
  - interval: 1m # a cluster of three in which all is well
    input_series:
      - {series: 'up{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'is_leader{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'is_leader{job="zabkeeper",instance="b"}', values: '0x30'}
      - {series: 'is_serving{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'members_differ{job="zabkeeper",instance="a"}', values: '0x30'}
      - {series: 'quorum_size{job="zabkeeper",instance="a"}', values: '3x30'}
      - {series: 'spare_voters{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'looking_count{job="zabkeeper",instance="a"}', values: '1x30'}
      - {series: 'outstanding_requests{job="zabkeeper",instance="a"}', values: '10x30'}
    promql_expr_test:
      - expr: count(ALERTS)
        eval_time: 20m
        exp_samples: []
  - interval: 1m # one certificate is due, the other is not
    input_series:
      - {series: 'certificate_not_after_seconds{job="zabkeeper",instance="a",file="a.pem"}', values: '600000x20'}
      - {series: 'certificate_renewal_due{job="zabkeeper",instance="a",file="a.pem"}', values: '1x20'}
      - {series: 'certificate_not_after_seconds{job="zabkeeper",instance="b",file="b.pem"}', values: '9000000x20'}
      - {series: 'certificate_renewal_due{job="zabkeeper",instance="b",file="b.pem"}', values: '0x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperCertificateExpires", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{instance="a"}', value: 1}]
  - interval: 1m # b is corrected in time
    input_series:
      - {series: 'reload_failed{job="zabkeeper",instance="a"}', values: '1x20'}
      - {series: 'reload_failed{job="zabkeeper",instance="b"}', values: '1x2 0x18'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperReloadFailed", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{instance="a"}', value: 1}]
  - interval: 1m # another subtree has become the largest
    input_series:
      - {series: 'state_near_limit{job="zabkeeper",instance="a",key="tree",subtree="/other"}', values: '0.8x4 stale'}
      - {series: 'state_near_limit{job="zabkeeper",instance="a",key="tree",subtree="/app"}', values: '_x5 0.9x5'}
    alert_rule_test:
      - alertname: ZabkeeperStateNearLimit
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, key: tree}
            exp_annotations:
              summary: "The memory for the tree of a is 90% full; the largest subtree is in /app"
              code: memory_low
              description: "Run 'zabkeeper top' to see who uses the memory. Growth is refused at 100%."
              runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#memory-runs-out
  - interval: 1m
    input_series:
      - {series: 'growth_refused_total{job="zabkeeper",instance="a",key="watches"}', values: '0+3x20'}
      - {series: 'growth_refused_total{job="zabkeeper",instance="b",key="watches"}', values: '7x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperGrowthRefused", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="a"}', value: 1}]
  - interval: 1m # the disks refuse the clients of a, the tree nears the limit of b, c has a large audit log, and d writes no snapshots
    input_series:
      - {series: 'disk_growth_refused_total{job="zabkeeper",instance="a"}', values: '0+3x20'}
      - {series: 'growth_refused_total{job="zabkeeper",instance="a",key="tree"}', values: '0x20'}
      - {series: 'disk_growth_refused_total{job="zabkeeper",instance="b"}', values: '7x20'}
      - {series: 'trouble{job="zabkeeper",instance="b",code="disk_limit_near"}', values: '1x20'}
      - {series: 'trouble{job="zabkeeper",instance="c",code="audit_log_large"}', values: '1x20'}
      - {series: 'snapshots_failing{job="zabkeeper",instance="c"}', values: '0x20'}
      - {series: 'snapshots_failing{job="zabkeeper",instance="d"}', values: '1x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{instance=~".+", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ZabkeeperDisksRefuseGrowth",instance="a"}', value: 1}
          - {labels: '{alertname="ZabkeeperTreeNearDiskLimit",instance="b"}', value: 1}
          - {labels: '{alertname="ZabkeeperAuditLogLarge",instance="c"}', value: 1}
          - {labels: '{alertname="ZabkeeperSnapshotsFail",instance="d"}', value: 1}
  - interval: 1m # a is nearly full, b has no space for its large tree, and c is a large disk with enough space
    input_series:
      - {series: 'disk_free_bytes{job="zabkeeper",instance="a",key="log"}', values: '900000000x20'}
      - {series: 'disk_size_bytes{job="zabkeeper",instance="a",key="log"}', values: '10000000000x20'}
      - {series: 'disk_free_bytes{job="zabkeeper",instance="b",key="log"}', values: '3000000000x20'}
      - {series: 'disk_size_bytes{job="zabkeeper",instance="b",key="log"}', values: '10000000000x20'}
      - {series: 'state_bytes{job="zabkeeper",instance="b",key="tree"}', values: '2000000000x20'}
      - {series: 'disk_free_bytes{job="zabkeeper",instance="c",key="log"}', values: '50000000000x20'}
      - {series: 'disk_size_bytes{job="zabkeeper",instance="c",key="log"}', values: '1000000000000x20'}
      - {series: 'state_bytes{job="zabkeeper",instance="c",key="tree"}', values: '2000000000x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperDiskSpace", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="a"}', value: 1}, {labels: '{instance="b"}', value: 1}]
  - interval: 1m # b lacks the rules of its cluster, d and e have different ones, f and g agree, and h's cluster has none
    input_series:
      - {series: 'up{job="zabkeeper",cluster="1",instance="a"}', values: '1x20'}
      - {series: 'up{job="zabkeeper",cluster="1",instance="b"}', values: '1x20'}
      - {series: 'up{job="zabkeeper",cluster="1",instance="c"}', values: '0x20'}
      - {series: 'up{job="zabkeeper",cluster="4",instance="h"}', values: '1x20'}
      - {series: 'access_rules{job="zabkeeper",cluster="1",instance="a",fingerprint="x"}', values: '3x20'}
      - {series: 'access_rules{job="zabkeeper",cluster="2",instance="d",fingerprint="x"}', values: '3x20'}
      - {series: 'access_rules{job="zabkeeper",cluster="2",instance="e",fingerprint="y"}', values: '3x20'}
      - {series: 'access_rules{job="zabkeeper",cluster="3",instance="f",fingerprint="z"}', values: '3x20'}
      - {series: 'access_rules{job="zabkeeper",cluster="3",instance="g",fingerprint="z"}', values: '3x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperRulesDiffer", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{instance="b"}', value: 1}, {labels: '{instance="d"}', value: 1}, {labels: '{instance="e"}', value: 1}]
  - interval: 1m # the tree of b begins to differ, and that of c did so long ago
    input_series:
      - {series: 'digest_mismatches_count{job="zabkeeper",instance="a"}', values: '0x10'}
      - {series: 'digest_mismatches_count{job="zabkeeper",instance="b"}', values: '0x9 1'}
      - {series: 'digest_mismatches_count{job="zabkeeper",instance="c"}', values: '3x10'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperTreesDiffer", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="b"}', value: 1}]
  - interval: 1m # c is an hour ahead of its cluster, and all of the other cluster differ from Prometheus alike
    input_series:
      - {series: 'clock_seconds{job="zabkeeper",cluster="1",instance="a"}', values: '0+60x20'}
      - {series: 'clock_seconds{job="zabkeeper",cluster="1",instance="b"}', values: '5+60x20'}
      - {series: 'clock_seconds{job="zabkeeper",cluster="1",instance="c"}', values: '3600+60x20'}
      - {series: 'clock_seconds{job="zabkeeper",cluster="2",instance="d"}', values: '900+60x20'}
      - {series: 'clock_seconds{job="zabkeeper",cluster="2",instance="e"}', values: '900+60x20'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperClockDiffers", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="c"}', value: 1}]
  - interval: 1m # a makes a backup every 10 minutes, b has stopped making them, and c has ended
    input_series:
      - {series: 'backup_current_timestamp_seconds{job="zabkeeper-backup",instance="a"}', values: '0x9 600x9 1200x9 1800x9 2400x9'}
      - {series: 'backup_interval_seconds{job="zabkeeper-backup",instance="a"}', values: '600x49'}
      - {series: 'backup_current_timestamp_seconds{job="zabkeeper-backup",instance="b"}', values: '0x9 600x39'}
      - {series: 'backup_interval_seconds{job="zabkeeper-backup",instance="b"}', values: '600x49'}
      - {series: 'up{job="zabkeeper-backup",instance="c"}', values: '1x9 0x39'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="ZabkeeperBackupsAreOld", alertstate="firing"})
        eval_time: 49m
        exp_samples: [{labels: '{instance="b"}', value: 1}, {labels: '{instance="c"}', value: 1}]
