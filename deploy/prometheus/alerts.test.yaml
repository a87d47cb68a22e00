# promtool test rules deploy/prometheus/alerts.test.yaml
rule_files: [alerts.yaml]
tests:
  - name: a healthy cluster raises nothing
    interval: 1m
    input_series:
      - {series: 'up{job="skep"}', values: 1x30}
      - {series: 'skep_condition{severity="critical",condition="DISK_SLOW"}', values: 0x30}
      - {series: 'skep_condition{severity="warning",condition="OVERLOADED"}', values: 0x30}
      - {series: 'skep_condition{severity="notice",condition="JOBS_WAITING"}', values: 0x30}
      - {series: 'zeebe_health', values: 1x30}
      - {series: 'skep_raft_given_way', values: 0x30}
      - {series: 'skep_disk_free_bytes', values: 9e9x30}
      - {series: 'process_resident_memory_bytes', values: 1e8x30}
      - {series: 'skep_certificate_expiration_timestamp_seconds', values: 1e9x30}
      - {series: 'zeebe_backup_operations_total{result="failed"}', values: 0x30}
      - {series: 'skep_backup_last_completed_timestamp_seconds', values: 0+60x30}
      - {series: 'skep_backup_failures_in_a_row', values: 0x30}
      - {series: 'skep_backup_restorable', values: 1x30}
      - {series: 'skep_backup_damaged', values: 0x30}
      - {series: 'skep_backup_verified_timestamp_seconds', values: 0+60x30}
      - {series: 'skep_backup_rehearsed_timestamp_seconds', values: 0+60x30}
      - {series: 'skep_backup_differing_replicas_total', values: 0x30}
      - {series: 'skep_backup_archive_lag_seconds', values: 5x30}
      - {series: 'skep_journal_gaps_total', values: 0x30}
      - {series: 'skep_standby_lag_seconds', values: 5x30}
      - {series: 'skep_standby_problems', values: 0x30}
      - {series: 'skep_standby_verifications_total{result="mismatch"}', values: 0x30}
      - {series: 'skep_standby_verifications_total{result="match"}', values: 0+1x30}
      - {series: 'skep_standby_role', values: 0x30}
      - {series: 'skep_exporter_lag_seconds', values: 1x30}
      - {series: 'skep_exporter_failing', values: 0x30}
      - {series: 'skep_exporter_unacknowledged_gaps', values: 0x30}
      - {series: 'skep_exporter_rejected_records_total', values: 0x30}
      - {series: 'skep_exporter_enabled', values: 1x30}
      - {series: 'skep_memory_budget_bytes', values: 1e9x30}
      - {series: 'skep_standby_delay_seconds', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: each fault raises its alert
    interval: 1m
    input_series:
      - {series: 'up{job="skep"}', values: 0x30}
      - {series: 'skep_condition{severity="critical",condition="DISK_SLOW"}', values: 1x30}
      - {series: 'skep_condition{severity="warning",condition="OVERLOADED"}', values: 1x30}
      - {series: 'skep_condition{severity="notice",condition="JOBS_WAITING"}', values: 1x30}
      - {series: 'zeebe_health', values: -1x30}
      - {series: 'skep_raft_given_way', values: 0+1x30}
      - {series: 'skep_disk_free_bytes', values: 9e9-1e8x30}
      - {series: 'process_resident_memory_bytes', values: 1e9x30}
      - {series: 'skep_open_incidents{process="order"}', values: 2x30}
      - {series: 'skep_certificate_expiration_timestamp_seconds', values: 1e5x30}
      - {series: 'zeebe_backup_operations_total{result="failed"}', values: 0+1x30}
      - {series: 'skep_backup_last_completed_timestamp_seconds', values: -99000x30}
      - {series: 'skep_backup_failures_in_a_row', values: 3x30}
      - {series: 'skep_backup_restorable', values: 0x30}
      - {series: 'skep_backup_damaged', values: 1x30}
      - {series: 'skep_backup_verified_timestamp_seconds', values: -2e6x30}
      - {series: 'skep_backup_rehearsed_timestamp_seconds', values: -2e6x30}
      - {series: 'skep_backup_differing_replicas_total', values: 0+1x30}
      - {series: 'skep_backup_archive_lag_seconds', values: 90x30}
      - {series: 'skep_journal_gaps_total', values: 0+1x30}
      - {series: 'skep_standby_lag_seconds', values: 90x30}
      - {series: 'skep_standby_delay_seconds{instance="new"}', values: 0x30}
      - {series: 'skep_standby_problems', values: 1x30}
      - {series: 'skep_standby_verifications_total{result="mismatch"}', values: 0+1x30}
      - {series: 'skep_standby_verifications_total{result="match"}', values: 0x30}
      - {series: 'skep_standby_role', values: 1x30}
      - {series: 'skep_exporter_lag_seconds', values: 400x30}
      - {series: 'skep_exporter_failing', values: 1x30}
      - {series: 'skep_exporter_unacknowledged_gaps', values: 1x30}
      - {series: 'skep_exporter_rejected_records_total', values: 0+1x30}
      - {series: 'skep_exporter_enabled', values: 0x30}
      - {series: 'skep_memory_budget_bytes', values: 1e9x30}
      - {series: 'skep_standby_delay_seconds', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SkepNodeDown"}', value: 1}
          - {labels: '{alertname="SkepCriticalCondition"}', value: 1}
          - {labels: '{alertname="SkepWarningCondition"}', value: 1}
          - {labels: '{alertname="SkepNoticeCondition"}', value: 1}
          - {labels: '{alertname="SkepReplicaFailed"}', value: 1}
          - {labels: '{alertname="SkepLeadersUnstable"}', value: 1}
          - {labels: '{alertname="SkepDiskFilling"}', value: 1}
          - {labels: '{alertname="SkepMemoryHigh"}', value: 1}
          - {labels: '{alertname="SkepOpenIncidents"}', value: 1}
          - {labels: '{alertname="SkepCertificateExpiring"}', value: 1}
          - {labels: '{alertname="SkepBackupFailed"}', value: 1}
          - {labels: '{alertname="SkepBackupOld"}', value: 1}
          - {labels: '{alertname="SkepBackupsKeepFailing"}', value: 1}
          - {labels: '{alertname="SkepNotRestorable"}', value: 1}
          - {labels: '{alertname="SkepBackupDamaged"}', value: 1}
          - {labels: '{alertname="SkepBackupUnverified"}', value: 1}
          - {labels: '{alertname="SkepBackupUnrehearsed"}', value: 1}
          - {labels: '{alertname="SkepReplicasDiffer"}', value: 1}
          - {labels: '{alertname="SkepArchiveLag"}', value: 1}
          - {labels: '{alertname="SkepArchiveGap"}', value: 1}
          - {labels: '{alertname="SkepStandbyLag"}', value: 1}
          - {labels: '{alertname="SkepStandbyEmpty"}', value: 1}
          - {labels: '{alertname="SkepStandbyProblems"}', value: 1}
          - {labels: '{alertname="SkepStandbyMismatch"}', value: 1}
          - {labels: '{alertname="SkepStandbyUnverified"}', value: 1}
          - {labels: '{alertname="SkepPrimaryFenced"}', value: 1}
          - {labels: '{alertname="SkepExporterLag"}', value: 1}
          - {labels: '{alertname="SkepExporterFailing"}', value: 1}
          - {labels: '{alertname="SkepExporterGap"}', value: 1}
          - {labels: '{alertname="SkepExporterRejects"}', value: 1}
          - {labels: '{alertname="SkepExporterDisabled"}', value: 1}
  - name: missing backup metrics are noticed
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SkepBackupUnattended"}', value: 1}
  - name: a standby takes no backups
    interval: 1m
    input_series:
      - {series: 'skep_standby_role{instance="west"}', values: 2x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: a standby does not hide that its primary takes none
    interval: 1m
    input_series:
      - {series: 'skep_standby_role{instance="east"}', values: 0x30}
      - {series: 'skep_standby_role{instance="west"}', values: 2x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SkepBackupUnattended"}', value: 1}
