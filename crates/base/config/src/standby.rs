//! Settings of a standby cluster, and of a primary that has one.

use std::time::Duration;

use crate::{BackupConfig, ConfigError, Source};

pub(crate) const ENABLED: &str = "zeebe.broker.standby.enabled";
const DELAY: &str = "zeebe.broker.standby.delay";
const LEASE: &str = "zeebe.broker.standby.lease";
const HEARTBEAT: &str = "zeebe.broker.standby.heartbeatInterval";

/// Settings of both roles, since a site changes its role without a new configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StandbyConfig {
    /// Whether a broker without data starts as a standby.
    pub enabled: bool,
    /// How far a standby stays behind; zero for no delay.
    pub delay: Duration,
    /// How long a primary serves after it last read the store; `None` for no limit.
    pub lease: Option<Duration>,
    /// Time between two heartbeats of an idle primary; `None` if it writes none.
    pub heartbeat_interval: Option<Duration>,
}

impl StandbyConfig {
    /// Reads and checks the settings.
    pub fn from_source(source: &Source, backup: &BackupConfig) -> Result<Self, ConfigError> {
        let optional =
            |key: &str, milliseconds: std::ops::RangeInclusive<u128>, range: &str| match source
                .duration(key)?
            {
                Duration::ZERO => Ok(None),
                time if milliseconds.contains(&time.as_millis()) => Ok(Some(time)),
                _ => Err(source.wrong(
                    key,
                    &source.text(key)?,
                    &format!("0, or a time from {range}"),
                )),
            };
        let has_store = backup.enabled && backup.store.is_some();
        let archives = has_store && backup.continuous.is_some();
        let standby = StandbyConfig {
            enabled: source.boolean(ENABLED)?,
            delay: optional(DELAY, 1_000..=365 * 86_400_000, "1s to 365d")?.unwrap_or_default(),
            // A lease is renewed once a second.
            lease: optional(LEASE, 2_000..=3_600_000, "2s to 1h")?,
            heartbeat_interval: optional(HEARTBEAT, 100..=3_600_000, "100ms to 1h")?
                .filter(|_| archives),
        };
        let chosen = [
            (ENABLED, standby.enabled),
            (DELAY, !standby.delay.is_zero()),
            (LEASE, standby.lease.is_some()),
        ];
        match chosen.into_iter().find(|(_, is_set)| *is_set) {
            Some((key, _)) if !has_store => Err(ConfigError::Incomplete(format!(
                "{key} needs the backup store that both sites share: set zeebe.broker.data.backup.store, and leave zeebe.broker.experimental.features.enableBackup on"
            ))),
            Some((key, _)) if !archives => Err(ConfigError::Incomplete(format!(
                "{key} needs the continuous backup: remove zeebe.broker.data.backup.continuous=false"
            ))),
            _ => Ok(standby),
        }
    }
}
