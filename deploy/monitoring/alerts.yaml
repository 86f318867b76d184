# Alert rules for Prometheus: add this file to rule_files. doc/metrics.md says what to do about each alert.
# The rules compare the nodes of a job, so give each cluster a job of its own.
groups:
  - name: quord
    rules:
      - alert: QuordNodeDown
        expr: max by (job) (sum without (state) (quord_cluster_nodes{state!="up"})) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} that the others cannot reach: {{ $value }}"
      - alert: QuordClusterSilent
        expr: count by (job) (last_over_time(quord_build_info[1d])) unless count by (job) (quord_build_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers Prometheus"
      - alert: QuordTabletsWithoutLeader
        expr: max by (job) (quord_cluster_tablets_leaderless) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Tablets of {{ $labels.job }} whose keys are unavailable: {{ $value }}"
      - alert: QuordTabletsLackReplicas
        expr: sum by (job) (quord_tablets_lacking) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Tablets of {{ $labels.job }} with too few replicas: {{ $value }}"
      - alert: QuordZoneAbsent
        expr: max by (job) (quord_cluster_tablets_in_one_zone) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A zone of {{ $labels.job }} stays away. Tablets that the loss of another one would stop: {{ $value }}"
      - alert: QuordRequestsFail
        expr: sum by (job) (rate(quord_errors_total{code=~"TRYAGAIN|CLUSTERDOWN|UNCERTAIN|NOQUORUM|OOM"}[5m])) / sum by (job) (rate(quord_commands_total[5m])) > 0.01
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} fails {{ $value | humanizePercentage }} of its commands"
      - alert: QuordDiskFillsUp
        expr: quord_store_disk_free_bytes < 2 * quord_disk_floor_bytes or predict_linear(quord_store_disk_free_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will soon be full"
      - alert: QuordDiskSlow
        expr: histogram_quantile(0.99, rate(quord_fsync_seconds_bucket[5m])) > 0.25 or (histogram_quantile(0.99, rate(quord_fsync_seconds_bucket[5m])) and quord_disk_slow == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "An fsync at {{ $labels.instance }} takes up to {{ $value | humanizeDuration }}"
      - alert: QuordLatencyHigh
        expr: sum by (job, kind) (rate(quord_late_requests_total[2m])) / sum by (job, kind) (rate(quord_timed_requests_total[2m])) > 0.001 and sum by (job, kind) (increase(quord_late_requests_total[5m])) >= 20
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.kind }} requests to {{ $labels.job }} take longer than its latency-objective"
      - alert: QuordDataDamaged
        expr: quord_replicas_damaged > 0 or quord_tablets_disputed > 0 or increase(quord_damage_found_total[1h]) > 0 or increase(quord_replicas_diverged_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged data"
      - alert: QuordHintsWait
        expr: quord_hints_waiting + quord_hints_copies > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Hints at {{ $labels.instance }} that are not merged: {{ $value }}"
      - alert: QuordHintsNearLimit
        expr: quord_hints_bytes / quord_hints_limit_bytes > 0.8
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its room for hints"
      # Only a tablet's leader reports the next two. The range bridges an election.
      - alert: QuordHintsRejected
        expr: max by (job) (max_over_time(quord_hints_rejected[3m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has acknowledged writes that it could not merge"
      - alert: QuordHintsLost
        expr: max by (job) (max_over_time(quord_hints_lost[3m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has lost acknowledged writes that it could neither merge nor keep"
      - alert: QuordTimeOff
        expr: abs(quord_tablet_time_ahead_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A tablet at {{ $labels.instance }} is {{ $value | humanizeDuration }} away from the clocks"
      - alert: QuordClientsNearLimit
        expr: quord_clients_connected / quord_clients_limit > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections"
      - alert: QuordSearchMemoryNearLimit
        expr: quord_search_memory_bytes / quord_search_memory_limit_bytes > 0.8 or max without (role) (quord_search_shards_unfit{role="follower"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The indexes at {{ $labels.instance }} almost fill its --search-memory, or some followers lack theirs"
      # Now and then a leader tries to build such a shard again. The range bridges that.
      - alert: QuordIndexDoesNotFit
        expr: max_over_time(quord_search_shards_unfit{role="leader"}[3m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Searches fail, because an index does not fit into the --search-memory of {{ $labels.instance }}"
      - alert: QuordBackupOld
        expr: time() - max by (job) (quord_backup_time_seconds) > 2 * 86400 or max by (job) (quord_backup_failed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The latest backup of {{ $labels.job }} has failed, or is older than two days"
      - alert: QuordArchiveOld
        expr: time() - max by (job) (quord_archive_time_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} lacks the changes of {{ $value | humanizeDuration }}"
      - alert: QuordArchiveGap
        expr: time() - max by (job) (quord_archive_gap_time_seconds > 0) < 3600
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} has a gap, whose moments cannot be restored"
      - alert: QuordRestoreUnfinished
        expr: max by (job) (quord_restore_unfinished) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A restore into {{ $labels.job }} is unfinished"
      - alert: QuordStandbyBehind
        expr: time() - max by (job) (quord_standby_time_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.job }} is more than a minute behind its source"
      - alert: QuordStandbyIncomplete
        expr: max by (job) (quord_standby_incomplete) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.job }} lacks keys, users or keyspaces, its limits would evict keys, or its command has failed"
      - alert: QuordCertificateExpires
        expr: (quord_tls_certificate_expiry_seconds > 0) - time() < 7 * 86400 and increase(quord_tls_handshakes_total[1d]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends within a week"
