//! When and how backups are taken. `backup_store.rs` has where they go.

use std::time::Duration;

use crate::{
    BackupStoreConfig, ConfigError, ContinuousConfig, KeeperConfig, Source, cluster, standby,
};

const CONTINUOUS: &str = "zeebe.broker.data.backup.continuous";

/// The first feature level at which base backups have ids of their own.
const BASE_IDS_LEVEL: u32 = 6;

/// Settings of backups.
#[derive(Debug, Clone)]
pub struct BackupConfig {
    /// Whether backups are enabled.
    pub enabled: bool,
    /// The backup store; `None` if none is configured.
    pub store: Option<BackupStoreConfig>,
    /// Whether nothing is ever deleted in the store.
    pub append_only: bool,
    /// Whether a broker without a key may write to a store with encrypted backups.
    pub allow_unencrypted: bool,
    /// Limits of uploads.
    pub upload: UploadLimits,
    /// Which replica uploads a partition's state.
    pub upload_from: UploadFrom,
    /// What a cluster without data does beside a store with backups.
    pub on_empty_start: OnEmptyStart,
    /// The continuous backup; `None` if it is off.
    pub continuous: Option<ContinuousConfig>,
    /// Whether base backups get ids of the backup API: the operator has asked for the continuous
    /// backup, and keeps the cluster at a feature level without other ids.
    pub bases_take_api_ids: bool,
    /// Schedule, retention and verification.
    pub keeper: KeeperConfig,
    /// Whether a restore refuses backups with a different partition count.
    pub validate_config: bool,
}

/// What a cluster without data does beside a store with backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnEmptyStart {
    /// It serves, and reports a problem.
    Report,
    /// It starts no partition.
    Wait,
}

/// Limits of a partition's upload.
#[derive(Debug, Clone, Copy)]
pub struct UploadLimits {
    /// Timeout of the upload.
    pub timeout: Duration,
    /// Bandwidth; `None` for no limit.
    pub bytes_per_second: Option<u64>,
}

/// Which replica of a partition uploads its state for a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum UploadFrom {
    /// The leader.
    #[default]
    Leader,
    /// A follower, to take load off the leader; the leader if no follower can.
    Follower,
}

impl BackupConfig {
    /// The key that makes the brokers store their state without a request, if one is set.
    pub fn automatic_backups(&self) -> Option<&'static str> {
        self.store.as_ref()?;
        let schedule = self.keeper.schedule.as_ref();
        let schedule = schedule.map(|_| "zeebe.broker.data.backup.schedule");
        schedule.or(self.continuous.map(|_| CONTINUOUS))
    }

    /// Why no backup can be taken, if that is so.
    pub const fn why_unprotected(&self) -> Option<&'static str> {
        match (&self.store, self.enabled) {
            (None, _) => Some("no backup store is configured"),
            (_, false) => Some("zeebe.broker.experimental.features.enableBackup is false"),
            _ => None,
        }
    }

    /// Reads and checks the settings.
    pub fn from_source(source: &Source) -> Result<BackupConfig, ConfigError> {
        let rate = source.bytes("zeebe.broker.data.backup.uploadBytesPerSecond")?;
        let enabled = source.boolean("zeebe.broker.experimental.features.enableBackup")?;
        let store = BackupStoreConfig::from_source(source)?;
        let is_asked_for = source.is_explicit(CONTINUOUS)? || source.boolean(standby::ENABLED)?;
        let continuous = ContinuousConfig::from_source(source)?;
        // In test mode it would prevent purges.
        let is_default = enabled && store.is_some() && !source.boolean("zeebe.clock.controlled")?;
        let continuous = continuous.filter(|_| is_asked_for || is_default);
        let level_max = cluster::max_feature_level(source)?;
        Ok(BackupConfig {
            enabled,
            store,
            bases_take_api_ids: is_asked_for && level_max.is_some_and(|it| it < BASE_IDS_LEVEL),
            append_only: source.boolean("zeebe.broker.data.backup.appendOnly")?,
            allow_unencrypted: source
                .boolean("zeebe.broker.data.backup.encryption.allowUnencrypted")?,
            upload: UploadLimits {
                timeout: source.duration("zeebe.broker.data.backup.uploadTimeout")?,
                bytes_per_second: (rate > 0).then_some(rate),
            },
            upload_from: upload_from(source)?,
            on_empty_start: on_empty_start(source)?,
            continuous,
            keeper: KeeperConfig::from_source(source)?,
            validate_config: source.boolean("zeebe.restore.validateConfig")?,
        })
    }
}

fn on_empty_start(source: &Source) -> Result<OnEmptyStart, ConfigError> {
    let key = "zeebe.broker.data.backup.onEmptyStart";
    let value = source.text(key)?;
    match value.trim().to_ascii_lowercase().as_str() {
        "report" => Ok(OnEmptyStart::Report),
        "wait" => Ok(OnEmptyStart::Wait),
        _ => Err(source.wrong(key, &value, "report or wait")),
    }
}

fn upload_from(source: &Source) -> Result<UploadFrom, ConfigError> {
    let key = "zeebe.broker.data.backup.uploadFrom";
    let from = source.text(key)?;
    match from.trim().to_ascii_uppercase().as_str() {
        "LEADER" => Ok(UploadFrom::Leader),
        "FOLLOWER" => Ok(UploadFrom::Follower),
        _ => Err(source.wrong(key, &from, "LEADER or FOLLOWER")),
    }
}
