# For promtool: every alert fires for a replica that is ill, and none for a replica that is only near the limit.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'lockstep_node_state{job="lockstep", node="well", state="diverged"}', values: 0+0x20}
      - {series: 'lockstep_node_state{job="lockstep", node="well", state="running"}', values: 1+0x20}
      - {series: 'lockstep_node_state{job="lockstep", node="ill", state="diverged"}', values: 1+0x20}
      - {series: 'lockstep_node_state{job="lockstep", node="ill", state="failed"}', values: 1+0x20}
      - {series: 'up{job="lockstep", node="well"}', values: 1+0x8 0 0 1}
      - {series: 'up{job="lockstep", node="ill"}', values: 0+0x20}
      - {series: 'up{job="other", node="well"}', values: 0+0x20}
      - {series: 'lockstep_leader{job="lockstep", node="leader"}', values: 1+0x20}
      - {series: 'lockstep_leader{job="lockstep", node="well"}', values: 0+0x20}
      - {series: 'lockstep_leader{job="lockstep-2", node="ill"}', values: 0+0x20}
      - {series: 'lockstep_round{job="lockstep", node="leader"}', values: 15000+60000x20}
      - {series: 'lockstep_round{job="lockstep", node="well"}', values: 0+60000x20}
      - {series: 'lockstep_round{job="lockstep", node="ill"}', values: 0+30000x20}
      - {series: 'lockstep_round{job="lockstep-2", node="well"}', values: 7+0x20}
      - {series: 'lockstep_disk_size_bytes{job="lockstep", node="well"}', values: 1000+0x20}
      - {series: 'lockstep_disk_free_bytes{job="lockstep", node="well"}', values: 110+0x20}
      - {series: 'lockstep_checkpoint_bytes{job="lockstep", node="well"}', values: 50+0x20}
      - {series: 'lockstep_disk_size_bytes{job="lockstep", node="ill"}', values: 1000+0x20}
      - {series: 'lockstep_disk_free_bytes{job="lockstep", node="ill"}', values: 90+0x20}
      - {series: 'lockstep_checkpoint_bytes{job="lockstep", node="ill"}', values: 1+0x20}
      - {series: 'lockstep_disk_size_bytes{job="lockstep", node="large"}', values: 1000+0x20}
      - {series: 'lockstep_disk_free_bytes{job="lockstep", node="large"}', values: 500+0x20}
      - {series: 'lockstep_checkpoint_bytes{job="lockstep", node="large"}', values: 300+0x20}
      - {series: 'lockstep_disk_slow{job="lockstep", node="well"}', values: 0+0x9 1 0}
      - {series: 'lockstep_disk_slow{job="lockstep", node="ill"}', values: 1+0x20}
      - {series: 'lockstep_checkpoints_failed_total{job="lockstep", node="well"}', values: 3+0x20}
      - {series: 'lockstep_checkpoints_failed_total{job="lockstep", node="ill"}', values: 0+1x20}
      - {series: 'lockstep_clock_seconds{job="lockstep", node="well"}', values: 1+60x20}
      - {series: 'lockstep_clock_seconds{job="lockstep", node="ill"}', values: -3+60x20}
      - {series: 'lockstep_round_time_ahead_seconds{job="lockstep", node="well"}', values: 0+0x20}
      - {series: 'lockstep_round_time_ahead_seconds{job="lockstep", node="ill"}', values: 3600-60x20}
      - {series: 'lockstep_certificate_expiry_timestamp_seconds{job="lockstep", node="well"}', values: 1300000+0x20}
      - {series: 'lockstep_certificate_expiry_timestamp_seconds{job="lockstep", node="ill"}', values: 1200000+0x20}
      - {series: 'lockstep_archive_lag_seconds{job="lockstep-archive", node="well"}', values: 1+0x8 70 1}
      - {series: 'lockstep_archive_lag_seconds{job="lockstep-archive", node="ill"}', values: 0+60x20}
      - {series: 'lockstep_archive_gaps_total{job="lockstep-archive", node="well"}', values: 3+0x20}
      - {series: 'lockstep_archive_gaps_total{job="lockstep-archive", node="ill"}', values: 3+0x5 4+0x15}
      - {series: 'lockstep_archive_backup_timestamp_seconds{job="lockstep-archive", node="well"}', values: 0+0x3 240+0x17}
      - {series: 'lockstep_archive_backup_timestamp_seconds{job="lockstep-archive", node="ill"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (alertname, job, node) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="LockstepDiverged", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepFailed", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepDown", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepNoLeader", job="lockstep-2"}', value: 1}
          - {labels: '{alertname="LockstepLag", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepDiskLow", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepDiskSlow", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepCheckpointsFail", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepClockOff", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepTimeStandsStill", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepCertificateExpires", job="lockstep", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepDiskLow", job="lockstep", node="large"}', value: 1}
          - {labels: '{alertname="LockstepArchiveBehind", job="lockstep-archive", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepArchiveGap", job="lockstep-archive", node="ill"}', value: 1}
          - {labels: '{alertname="LockstepArchiveHasNoBackup", job="lockstep-archive", node="ill"}', value: 1}
