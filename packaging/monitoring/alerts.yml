groups:
  - name: lockstep
    rules:
      - alert: LockstepDiverged
        expr: lockstep_node_state{state="diverged"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} has another state than its leader. cluster status names the round and the evidence."
      - alert: LockstepFailed
        expr: lockstep_node_state{state="failed"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} has stopped working. cluster status says why."
      - alert: LockstepDown
        expr: up{job=~"lockstep.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gives no metrics. Check its process, its certificate and the token."
      - alert: LockstepNoLeader
        expr: max by (job) (lockstep_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader, so updates wait. Run cluster status."
      # Replicas are scraped at different moments, so a busy cluster's rounds always differ. The offset allows for that.
      - alert: LockstepLag
        expr: lockstep_round < on (job) group_left max by (job) (lockstep_round offset 1m)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} lacks rounds that another replica had a minute ago."
      - alert: LockstepDiskLow
        expr: lockstep_disk_free_bytes < 0.1 * lockstep_disk_size_bytes or lockstep_disk_free_bytes < 2 * lockstep_checkpoint_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} has less free disk than a tenth, or than two checkpoints."
      - alert: LockstepDiskSlow
        expr: lockstep_disk_slow == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node }} is slow or hangs. cluster status says how long its log writes take."
      - alert: LockstepCheckpointsFail
        expr: increase(lockstep_checkpoints_failed_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} cannot write checkpoints, so its log grows. cluster status says why."
      - alert: LockstepClockOff
        expr: abs(lockstep_clock_seconds - timestamp(lockstep_clock_seconds)) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.node }} and Prometheus are over 2 s apart."
      - alert: LockstepTimeStandsStill
        expr: lockstep_round_time_ahead_seconds > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The time of rounds is ahead of the clock of {{ $labels.node }}, so timers wait and agents' calls may be refused."
      - alert: LockstepCertificateExpires
        expr: lockstep_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.node }} ends within 14 days. Run cluster certs renew."
      # The writer of an archive serves these metrics, with cluster backup --follow --metrics.
      - alert: LockstepArchiveBehind
        expr: lockstep_archive_lag_seconds > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The archive at {{ $labels.instance }} lacks over a minute of calls. The log of its writer says why."
      - alert: LockstepArchiveGap
        expr: increase(lockstep_archive_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The archive at {{ $labels.instance }} has begun a new history. cluster inspect shows what it covers."
      - alert: LockstepArchiveHasNoBackup
        expr: lockstep_archive_backup_timestamp_seconds == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The newest rounds of the archive at {{ $labels.instance }} cannot be restored: they have no backup."
