# Alerts for Prometheus. The job in the scrape configuration must be called zabkeeper, and that of
# 'backup create --metrics' zabkeeper-backup. If there are several clusters, the label cluster must tell them apart.
# Each alert's code and description are those that 'zabkeeper status', the web page and the log show for the same trouble.
groups:
  - name: zabkeeper
    rules:
      - alert: ZabkeeperServerDown
        expr: up{job="zabkeeper"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          code: no_answer
          description: "Check that its machine and its process run, and that the network reaches it. Then read its log."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-server-is-down
      - alert: ZabkeeperNoLeader
        # Servers that are down have no is_leader.
        expr: count by (cluster) (up{job="zabkeeper"}) unless on (cluster) (sum by (cluster) (is_leader{job="zabkeeper"}) > 0)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No leader: writes are impossible"
          code: no_leader
          description: "Start the servers that are stopped, and check that they reach each other. Never wipe a data directory now. If a disk was lost or restored, first see docs/operate/disaster-recovery.md#which-copy-is-the-newest"
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#there-is-no-leader
      - alert: ZabkeeperNotServing
        expr: is_serving{job="zabkeeper"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not serve clients"
          code: not_serving
          description: "Repair what it waits for. If it is catching up, let it: a restart only delays that."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-server-does-not-serve-clients
      - alert: ZabkeeperNoSpareServer
        expr: >-
          quorum_size{job="zabkeeper"} > 2 and on (instance) is_leader{job="zabkeeper"} == 1
          unless on (instance) spare_voters{job="zabkeeper"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "One more failure can stop all writes"
          code: no_spare
          description: "Keep the remaining servers running, and repair the others. 'zabkeeper status' shows why they do not count."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#one-more-failure-would-stop-writes
      - alert: ZabkeeperTreesDiffer
        # A server counts every five seconds while it differs. If no tree has a majority, all servers count.
        expr: increase(digest_mismatches_count{job="zabkeeper"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The trees differ, and that of {{ $labels.instance }} has no majority"
          code: trees_differ
          description: "If 'zabkeeper status' names a majority, stop the server that differs, move its data aside once the others serve clients, and start it. Otherwise stop no server."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#the-trees-differ
      - alert: ZabkeeperRulesDiffer
        # Only a server with access rules has the metric. If their fingerprints differ, the alert fires for each, with that label.
        expr: >-
          (up{job="zabkeeper"} == 1 unless on (cluster, instance) access_rules{job="zabkeeper"}) and on (cluster) access_rules{job="zabkeeper"}
          or access_rules{job="zabkeeper"} and on (cluster) count by (cluster) (count by (cluster, fingerprint) (access_rules{job="zabkeeper"})) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no access rules, or other ones than another server"
          code: rules_differ
          description: "Give all servers the same access_file, and reload them. Upgrade those that are too old for it."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#the-access-rules-differ
      - alert: ZabkeeperClockDiffers
        # Each clock is compared with the time of its scrape, and then with the median of its cluster.
        expr: >-
          abs((clock_seconds{job="zabkeeper"} - timestamp(clock_seconds{job="zabkeeper"})) - on (cluster) group_left ()
          quantile by (cluster) (0.5, clock_seconds{job="zabkeeper"} - timestamp(clock_seconds{job="zabkeeper"}))) > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of the other servers"
          code: clock_differs
          description: "Set the clock, and keep it right with NTP. The server needs no restart."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-clock-is-wrong
      - alert: ZabkeeperMembersDiffer
        expr: members_differ{job="zabkeeper"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The members differ from the list of servers with which {{ $labels.instance }} was started"
          code: members_differ
          description: "Do what 'zabkeeper status' says it waits for: usually, start or restart some servers with the same table."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#the-members-differ-from-the-list
      - alert: ZabkeeperDiskStuck
        # A full disk completes no write either.
        expr: disk_stuck_seconds{job="zabkeeper"} > 5 unless on (cluster, instance) trouble{job="zabkeeper", code="disk_full"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}'s disk has completed no write for {{ $value | humanizeDuration }}"
          code: disk_stuck
          description: "Look for I/O errors in dmesg, and for a frozen or detached volume. Stop no other server until the disk works."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-stuck
      - alert: ZabkeeperDiskFull
        expr: max by (cluster, instance) (trouble{job="zabkeeper", code="disk_full"})
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}'s disk is full"
          code: disk_full
          description: "Enlarge the disk, or remove other programs' files from it. Delete nothing in the data directory."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
      - alert: ZabkeeperQuotaExceeded
        expr: max by (cluster) (quotas_refusing{job="zabkeeper"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A hard quota has refused writes in the last 5 minutes"
          code: quota_exceeded
          description: "Run 'zabkeeper listquota' to see each quota's use. Delete znodes that are not needed, or raise the limit with 'zabkeeper setquota'."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#memory-runs-out
      - alert: ZabkeeperSlowDisk
        expr: histogram_quantile(0.99, rate(fsync_duration_seconds_bucket{job="zabkeeper"}[5m])) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A sync of {{ $labels.instance }}'s disk takes {{ $value | humanizeDuration }}"
          code: slow_disk
          description: "Give the transaction log a disk that nothing else uses. Every write waits for the disks of a majority."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#requests-are-slow
      - alert: ZabkeeperSlowWrites
        expr: histogram_quantile(0.99, rate(write_duration_seconds_bucket{job="zabkeeper"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes on {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          code: slow_requests
          description: "Run 'zabkeeper top' to find a client that floods the cluster. Then check the disks and the network."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#requests-are-slow
      - alert: ZabkeeperRequestsPileUp
        expr: outstanding_requests{job="zabkeeper"} > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} requests are waiting on {{ $labels.instance }}"
          code: slow_requests
          description: "Run 'zabkeeper top' to find a client that floods the cluster. Then check the disks and the network."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#requests-are-slow
      - alert: ZabkeeperManyElections
        expr: round(increase(looking_count{job="zabkeeper"}[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost its leader {{ $value | humanize }} times in 15 minutes"
          code: leader_changes
          description: "Run 'zabkeeper status --watch', or read the log, to see the reason for each change."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#the-leader-keeps-changing
      - alert: ZabkeeperPauses
        expr: round(increase(jvm_pause_time_ms_count{job="zabkeeper"}[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} froze {{ $value | humanize }} times in 15 minutes"
          code: pauses
          description: "Check its machine for swapping, a CPU limit, other busy programs, and pauses of the virtual machine."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-server-freezes
      - alert: ZabkeeperFilesRunOut
        expr: open_file_descriptor_count{job="zabkeeper"} / max_file_descriptor_count{job="zabkeeper"} > 0.85
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          code: files_low
          description: "Find the clients with the most connections with 'zabkeeper top --sort sessions', or raise LimitNOFILE."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#file-descriptors-run-out
      - alert: ZabkeeperCertificateExpires
        # The server knows how long its certificate is valid in all, and when it is time.
        expr: certificate_not_after_seconds{job="zabkeeper"} - time() and on (instance, file) certificate_renewal_due{job="zabkeeper"} == 1
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.file }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          code: certificate_expires
          description: "Replace the file, for example with 'zabkeeper cert'. The server uses the new one without a restart."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-certificate-expires
      - alert: ZabkeeperReloadFailed
        # An operator who sees the failure has a few minutes to correct it.
        expr: reload_failed{job="zabkeeper"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last reload of {{ $labels.instance }} has failed, so old passwords and access rules may still apply"
          code: reload_failed
          description: "Read the reason in the server's log. Correct a mistake and reload again, or else restart the server."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-change-of-the-settings-has-no-effect
      - alert: ZabkeeperBackupsAreOld
        # Two backups in a row are missing, or the command that makes them does not answer.
        expr: >-
          time() - backup_current_timestamp_seconds{job="zabkeeper-backup"} > 2 * backup_interval_seconds{job="zabkeeper-backup"} + 300
          or up{job="zabkeeper-backup"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} makes no backups"
          code: backups_old
          description: "Read the messages of 'zabkeeper backup create', and start it if it has exited."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#backups-are-old
      - alert: ZabkeeperStateNearLimit
        # The subtree is left out of the labels, because the alert would begin again when it changes.
        expr: max by (cluster, instance, key) (state_near_limit{job="zabkeeper"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The memory for the {{ $labels.key }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} full
            {{- with printf "state_near_limit{instance=%q,key=%q}" $labels.instance $labels.key | query }}{{ with first . }}
            {{- with .Labels.subtree }}; the largest subtree is in {{ . }}{{ end }}{{ end }}{{ end }}
          code: memory_low
          description: "Run 'zabkeeper top' to see who uses the memory. Growth is refused at 100%."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#memory-runs-out
      - alert: ZabkeeperGrowthRefused
        expr: increase(growth_refused_total{job="zabkeeper"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses clients, because the memory for the {{ $labels.key }} is full"
          code: memory_full
          description: "Run 'zabkeeper top' to see who uses the memory. Free some of it, or raise the limit."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#memory-runs-out
      - alert: ZabkeeperDisksRefuseGrowth
        expr: increase(disk_growth_refused_total{job="zabkeeper"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes, because the tree is as large as the disks can carry"
          code: disk_limit
          description: "If other files fill the disks, move those elsewhere. Otherwise run 'zabkeeper top' to find the subtree that has grown. If it is not needed, remove it with 'zabkeeper deleteall'. Otherwise enlarge the disks."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
      - alert: ZabkeeperTreeNearDiskLimit
        expr: max by (cluster, instance) (trouble{job="zabkeeper", code=~"disk_limit|disk_limit_near"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The tree is getting too large for the disk of {{ $labels.instance }}"
          code: disk_limit_near
          description: "If other files fill the disks, move those elsewhere. Otherwise run 'zabkeeper top' to find the subtree that has grown. If it is not needed, remove it with 'zabkeeper deleteall'. Otherwise enlarge the disks."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
      - alert: ZabkeeperSnapshotsFail
        expr: snapshots_failing{job="zabkeeper"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots, so its log will fill the disk"
          code: snapshots_fail
          description: "Read the reason in the server's log. Check the free space with 'df -h', the free inodes with 'df -i', and the directory's permissions."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
      - alert: ZabkeeperAuditLogLarge
        expr: max by (cluster, instance) (trouble{job="zabkeeper", code="audit_log_large"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} is filling the data's disk"
          code: audit_log_large
          description: "Rotate the audit log, and move its older files to another disk. Before the disk is full, the server drops new entries."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
      - alert: ZabkeeperDiskSpace
        # A tenth of the disk, but at most 5 GiB; or less than two more snapshots and two files of the log.
        expr: >-
          disk_free_bytes{job="zabkeeper"} < clamp_max(disk_size_bytes{job="zabkeeper"} / 10, 5 * 2^30)
          or disk_free_bytes{job="zabkeeper"} < on (instance) group_left 2 * state_bytes{job="zabkeeper", key="tree"} + 2^27
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for its {{ $labels.key }}"
          code: disk_low
          description: "Enlarge the disk, or remove other programs' files from it. Writes wait when most servers have a full disk."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
