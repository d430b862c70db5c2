# Alerts for Prometheus. The job in the scrape configuration must be called zabkeeper, and that of
# 'backup create --metrics' zabkeeper-backup. If there are several clusters, the label cluster must tell them apart.
groups:
  - name: zabkeeper
    rules:
      - alert: ZabkeeperServerDown
        expr: up{job="zabkeeper"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: "Restart it. The cluster works as long as a majority of the servers is up."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-server-is-down
      - alert: ZabkeeperNoLeader
        # Servers that are down have no is_leader.
        expr: count by (cluster) (up{job="zabkeeper"}) unless on (cluster) (sum by (cluster) (is_leader{job="zabkeeper"}) > 0)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No leader: writes are impossible"
          description: "A majority of the voters must be up and reach each other. 'zabkeeper status' shows why each server waits."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#there-is-no-leader
      - alert: ZabkeeperNotServing
        expr: is_serving{job="zabkeeper"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not serve clients"
          description: "It has no leader or is still catching up. See its log."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-server-does-not-serve-clients
      - alert: ZabkeeperNoSpareServer
        # A leader before 0.4.0 does not report spare_voters, so its followers are counted.
        expr: >-
          quorum_size{job="zabkeeper"} > 2 and on (instance) is_leader{job="zabkeeper"} == 1 unless on (instance)
          (spare_voters{job="zabkeeper"} or on (instance) (synced_followers{job="zabkeeper"} - floor(quorum_size{job="zabkeeper"} / 2))) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "One more failure can stop all writes"
          description: "'zabkeeper status' shows which servers must keep running, and why others do not count. Repair those."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#one-more-failure-would-stop-writes
      - alert: ZabkeeperMembersDiffer
        expr: members_differ{job="zabkeeper"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The members differ from the list of servers with which {{ $labels.instance }} was started"
          description: "Servers in the list may have no vote. 'zabkeeper status' shows what is missing."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#the-members-differ-from-the-list
      - alert: ZabkeeperDiskStuck
        expr: disk_stuck_seconds{job="zabkeeper"} > 5
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}'s disk has completed no write for {{ $value | humanizeDuration }}"
          description: "The server does not count toward the majority. Check its disk, and stop no other server until it works."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-stuck
      - alert: ZabkeeperSlowDisk
        expr: histogram_quantile(0.99, rate(fsync_duration_seconds_bucket{job="zabkeeper"}[5m])) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A sync of {{ $labels.instance }}'s disk takes {{ $value | humanizeDuration }}"
          description: "Every write waits for the disks of a majority. Put the log on a separate disk."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#requests-are-slow
      - alert: ZabkeeperSlowWrites
        expr: histogram_quantile(0.99, rate(write_duration_seconds_bucket{job="zabkeeper"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes on {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          description: "Check the disks, the network between the servers, and the number of requests."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#requests-are-slow
      - alert: ZabkeeperRequestsPileUp
        expr: outstanding_requests{job="zabkeeper"} > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} requests are waiting on {{ $labels.instance }}"
          description: "The clients send more than the cluster can handle, or the cluster has lost its majority."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#requests-are-slow
      - alert: ZabkeeperManyElections
        expr: increase(looking_count{job="zabkeeper"}[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lost its leader {{ $value | humanize }} times in 15 minutes"
          description: "Check the network between the servers, and the alert ZabkeeperPauses."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#the-leader-keeps-changing
      - alert: ZabkeeperPauses
        expr: increase(jvm_pause_time_ms_count{job="zabkeeper"}[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} froze {{ $value | humanize }} times in 15 minutes"
          description: "The machine is overloaded or swapping, or the virtual machine was paused. In the meantime, other servers assume that the server is dead."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-server-freezes
      - alert: ZabkeeperFilesRunOut
        expr: open_file_descriptor_count{job="zabkeeper"} / max_file_descriptor_count{job="zabkeeper"} > 0.85
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: "Every client needs one. Raise LimitNOFILE, or find out which clients open so many connections."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#file-descriptors-run-out
      - alert: ZabkeeperCertificateExpires
        # The server knows how long its certificate is valid in all, and when it is time.
        expr: certificate_not_after_seconds{job="zabkeeper"} - time() and on (instance, file) certificate_renewal_due{job="zabkeeper"} == 1
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew {{ $labels.file }}, for example with 'zabkeeper cert'. The server uses the new file without a restart."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-certificate-expires
      - alert: ZabkeeperBackupsAreOld
        # Two backups in a row are missing, or the command that makes them does not answer.
        expr: >-
          time() - backup_current_timestamp_seconds{job="zabkeeper-backup"} > 2 * backup_interval_seconds{job="zabkeeper-backup"} + 300
          or up{job="zabkeeper-backup"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} makes no backups"
          description: "Read the messages of 'zabkeeper backup create' there, and start it if it has ended."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#backups-are-old
      - alert: ZabkeeperStateNearLimit
        # The client is left out of the labels, because its port changes when it reconnects, and the alert would begin again.
        expr: max by (cluster, instance, key) (state_near_limit{job="zabkeeper"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The memory for the {{ $labels.key }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: >-
            {{ with printf "state_near_limit{instance=%q,key=%q}" $labels.instance $labels.key | query }}{{ with first . -}}
            {{ with .Labels.subtree }}The largest subtree is {{ . }}. {{ end }}{{ with .Labels.client }}The largest client is {{ . }}. {{ end }}
            {{- end }}{{ end }}Growth is refused at 100%. 'zabkeeper top' shows who uses the memory.
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#memory-runs-out
      - alert: ZabkeeperGrowthRefused
        expr: increase(growth_refused_total{job="zabkeeper"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses clients, because the memory for the {{ $labels.key }} is full"
          description: "Find the cause with 'zabkeeper top', or raise {{ $labels.key }}_bytes_max."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#memory-runs-out
      - alert: ZabkeeperDiskSpace
        # A tenth of the disk, but at most 5 GiB; or less than two more snapshots and two files of the log.
        expr: >-
          disk_free_bytes{job="zabkeeper"} < clamp_max(disk_size_bytes{job="zabkeeper"} / 10, 5 * 2^30)
          or disk_free_bytes{job="zabkeeper"} < on (instance) group_left 2 * state_bytes{job="zabkeeper", key="tree"} + 2^27
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for its {{ $labels.key }}"
          description: "Free some space, or enlarge the disk. Writes wait when the disks of most servers are full."
          runbook_url: https://github.com/zabkeeper/zabkeeper/blob/main/docs/troubleshooting.md#a-disk-is-full
