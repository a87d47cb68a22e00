//! The checked settings of the keeper.

use std::time::Duration;

use skep_backup::{RetentionRules, RetentionScope};
use skep_bpmn::timer::TimeZone;
use skep_config::{BackupConfig, Recurrence};

use crate::error::SetupError;
use crate::scheduler::schedule::Schedule;

/// What the keeper does, and when.
#[derive(Debug, Clone)]
pub struct KeeperSettings {
    /// When backups are taken.
    pub schedule: Option<Schedule>,
    /// When superfluous ones are deleted.
    pub cleanup: Option<Schedule>,
    /// Which ones are kept.
    pub rules: RetentionRules,
    /// Whether the partitions' logs are stored, which needs a backup to begin with.
    pub continuous: bool,
    /// Whether base backups get ids of the backup API, because the operator has asked for the
    /// continuous backup and keeps the cluster at a feature level without other ids.
    pub bases_take_api_ids: bool,
    /// Within which time everything stored is read back.
    pub verify_within: Option<Duration>,
    /// When the restore of the latest backup is rehearsed.
    pub rehearsals: Option<Schedule>,
    /// The time zone of the schedules, and of the days of the rules.
    pub zone: TimeZone,
}

impl KeeperSettings {
    /// Checks the configuration.
    pub fn new(backup: &BackupConfig, zone: TimeZone) -> Result<KeeperSettings, SetupError> {
        let config = &backup.keeper;
        let schedule = |key, recurrence: &Option<Recurrence>| {
            let recurrence = recurrence.as_ref();
            recurrence.map(|it| Schedule::new(key, it)).transpose()
        };
        let retention = &config.retention;
        Ok(KeeperSettings {
            schedule: schedule("zeebe.broker.data.backup.schedule", &config.schedule)?,
            cleanup: schedule(
                "zeebe.broker.data.backup.retention.cleanupSchedule",
                &config.cleanup_schedule,
            )?,
            rules: RetentionRules {
                window: retention.window,
                count: retention.count as usize,
                hourly: retention.hourly as usize,
                daily: retention.daily as usize,
                weekly: retention.weekly as usize,
                monthly: retention.monthly as usize,
                scope: match (retention.is_default, retention.manual) {
                    (true, _) => RetentionScope::Bases,
                    (false, false) => RetentionScope::Automatic,
                    (false, true) => RetentionScope::All,
                },
                has_schedule: config.schedule.is_some(),
            },
            continuous: backup.continuous.is_some(),
            verify_within: config.verify_within,
            rehearsals: schedule(
                "zeebe.broker.data.backup.rehearsalSchedule",
                &config.rehearsal_schedule,
            )?,
            bases_take_api_ids: backup.bases_take_api_ids,
            zone,
        })
    }
}
