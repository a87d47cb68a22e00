# Alerting rules for one cluster and its standby: docs/guides/monitoring.md
groups:
  - name: skep-availability
    rules:
      - alert: SkepNodeDown
        expr: up{job="skep"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A node does not answer; start it"
      - alert: SkepCriticalCondition
        expr: skep_condition{severity="critical"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A critical condition has lasted a minute; 'skep status' has its cause and remedy"
      - alert: SkepWarningCondition
        expr: skep_condition{severity="warning"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A warning has lasted five minutes; 'skep status' has its cause and remedy"
      - alert: SkepNoticeCondition
        expr: skep_condition{severity="notice"} > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "A notice has lasted 15 minutes; 'skep status' has its cause and remedy"
      - alert: SkepReplicaFailed
        expr: zeebe_health == -1
        labels: {severity: critical}
        annotations:
          summary: "An error has stopped a replica; see its 'failure' at '/actuator/partitions'"
      - alert: SkepLeadersUnstable
        expr: increase(skep_raft_given_way[1h]) > 2
        labels: {severity: warning}
        annotations:
          summary: "Leaders keep stepping down; check the network and the disks"
      - alert: SkepDiskFilling
        expr: predict_linear(skep_disk_free_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "At this rate the disk is full within four hours"
      - alert: SkepMemoryHigh
        expr: process_resident_memory_bytes > 0.9 * skep_memory_budget_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A node uses 90% of its memory budget"
      - alert: SkepOpenIncidents
        expr: sum by (process) (skep_open_incidents) > 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "A process has had open incidents for 15 minutes"
      - alert: SkepCertificateExpiring
        expr: skep_certificate_expiration_timestamp_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate expires within a week; replace its files, without a restart"
  - name: skep-backup
    rules:
      - alert: SkepBackupFailed
        expr: increase(zeebe_backup_operations_total{result="failed"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A backup has failed; 'skep backup show ID' says why"
      - alert: SkepBackupOld
        expr: time() - max(skep_backup_last_completed_timestamp_seconds) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last good backup is more than 26 hours old: the daily base backup is missing"
      - alert: SkepBackupUnattended
        # A standby takes no backups, so it is silent if all nodes belong to one.
        expr: absent(skep_backup_last_completed_timestamp_seconds) unless on () min(skep_standby_role) == 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No broker looks after the backups: partition 1 has no leader, or there is no store"
      - alert: SkepBackupsKeepFailing
        expr: max(skep_backup_failures_in_a_row) >= 3
        labels: {severity: critical}
        annotations:
          summary: "Three backups have failed one after the other"
      - alert: SkepNotRestorable
        expr: min(skep_backup_restorable) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The present state cannot be restored; '/actuator/health' and 'skep status' say why"
      - alert: SkepBackupDamaged
        expr: max(skep_backup_damaged) > 0
        labels: {severity: critical}
        annotations:
          summary: "A backup is damaged and could not be repaired; 'skep backup list' says which"
      - alert: SkepBackupUnverified
        expr: time() - max(skep_backup_verified_timestamp_seconds) > 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A part of the backups was not read back for two weeks"
      - alert: SkepBackupUnrehearsed
        expr: time() - max(skep_backup_rehearsed_timestamp_seconds) > 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No rehearsal of a restore has passed for two weeks. Set rehearsalSchedule, or run 'skep backup rehearse latest'"
      - alert: SkepReplicasDiffer
        expr: increase(skep_backup_differing_replicas_total[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica has another state than the others: please report it"
      - alert: SkepArchiveLag
        expr: skep_backup_archive_lag_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: "The continuous backup is behind: so much work is lost if all brokers are. The broker's log says why"
      - alert: SkepArchiveGap
        expr: increase(skep_journal_gaps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The continuous backup has a gap: the brokers take a new backup, from which it goes on"
  - name: skep-standby
    rules:
      - alert: SkepStandbyLag
        expr: skep_standby_lag_seconds - skep_standby_delay_seconds > 60
        labels: {severity: critical}
        annotations:
          summary: "The primary or the store is down, or the standby is too slow: a promotion may lose so much work"
      - alert: SkepStandbyEmpty
        expr: skep_standby_delay_seconds unless skep_standby_lag_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The standby has loaded nothing yet, and cannot be promoted"
      - alert: SkepStandbyProblems
        expr: skep_standby_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "'skep standby status' says what is wrong"
      - alert: SkepStandbyMismatch
        expr: increase(skep_standby_verifications_total{result="mismatch"}[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The standby's state differed from a backup. It repairs itself; please report it"
      - alert: SkepStandbyUnverified
        expr: increase(skep_standby_verifications_total{result="match"}[2d]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Nothing was verified: choose a period that is longer than the backup schedule's"
      - alert: SkepPrimaryFenced
        expr: min_over_time(skep_standby_role[5m]) == 1 and skep_standby_role == 1
        labels: {severity: critical}
        annotations:
          summary: "A primary stays fenced; 'skep standby status' says why"
  - name: skep-exporter
    rules:
      - alert: SkepExporterLag
        expr: skep_exporter_lag_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "The sink is down or too slow, or exporting is paused"
      - alert: SkepExporterFailing
        expr: min_over_time(skep_exporter_failing[5m]) == 1
        labels: {severity: warning}
        annotations:
          summary: "An exporter cannot write; the log or the index grows meanwhile"
      - alert: SkepExporterGap
        expr: skep_exporter_unacknowledged_gaps > 0
        labels: {severity: warning}
        annotations:
          summary: "An export has a gap; 'skep exporters acknowledge' ends the alert"
      - alert: SkepExporterRejects
        expr: increase(skep_exporter_rejected_records_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The sink has rejected a record, or stored it in a reduced form"
      - alert: SkepExporterDisabled
        expr: skep_exporter_enabled == 0
        labels: {severity: info}
        annotations:
          summary: "An exporter is disabled, and no records are kept for it"
