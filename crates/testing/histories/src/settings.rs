//! The settings that histories vary.

use std::collections::BTreeMap;
use std::time::Duration;

use antidote::Mutex;
use skep_config::{BrokerConfig, ConfigError, Source};

use crate::platform::Variables;

pub const ARCHIVE_INTERVAL: Duration = Duration::from_secs(1);
/// The setting that gives up history, without the common prefix.
pub const DISCARD: &str = "INDEX_DISCARDMISSINGHISTORY";
pub const HOUR_MS: u64 = 3_600_000;

#[derive(Clone, Copy, Debug, Default)]
pub struct Retention {
    pub count: usize,
    pub hours: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    pub brokers: u8,
    pub partitions: u8,
    pub continuous: bool,
    /// Whether cuts and archiving are as rare as by default.
    pub has_default_intervals: bool,
    pub scheduled: bool,
    pub index_backup: bool,
    pub discards_history: bool,
    /// The number of the encryption key.
    pub key: Option<u8>,
    pub retention: Retention,
    /// Whether retention runs within seconds instead of hourly.
    pub cleans_up: bool,
    pub holds_level: bool,
    pub standby: bool,
    pub delay_ms: u64,
    pub lease: bool,
    pub drill: bool,
    /// Whether the brokers have a file exporter.
    pub exports: bool,
}

/// The size of a cluster. Each partition has up to three replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    pub brokers: u8,
    pub partitions: u8,
}

pub fn encryption_key(number: u8) -> String {
    format!("{number:016x}").repeat(4)
}

/// Parses each configuration once, because that costs more than a small restore.
pub fn parse(variables: Variables) -> Result<BrokerConfig, ConfigError> {
    static PARSED: Mutex<BTreeMap<Variables, BrokerConfig>> = Mutex::new(BTreeMap::new());
    if let Some(config) = PARSED.lock().get(&variables) {
        return Ok(config.clone());
    }
    let config = BrokerConfig::from_source(&Source::new("", "", variables.clone())?)?;
    PARSED.lock().insert(variables, config.clone());
    Ok(config)
}

impl Settings {
    pub const fn shape(&self) -> Shape {
        Shape {
            brokers: self.brokers,
            partitions: self.partitions,
        }
    }
    pub fn variables(&self) -> Variables {
        let when = |condition: bool, value: &str| condition.then(|| value.to_owned());
        let Retention { count, hours } = self.retention;
        // A broker with neither refuses to start with a lease or a delay.
        let archives = self.continuous || self.standby;
        let has_delay = archives && self.delay_ms > 0;
        let all = [
            ("CLUSTER_CLUSTERSIZE", Some(self.brokers.to_string())),
            (
                "CLUSTER_REPLICATIONFACTOR",
                Some(self.brokers.min(3).to_string()),
            ),
            ("CLUSTER_PARTITIONSCOUNT", Some(self.partitions.to_string())),
            ("CLUSTER_MAXFEATURELEVEL", when(self.holds_level, "5")),
            ("DATA_LOGSEGMENTSIZE", when(true, "8MB")),
            ("DATA_DISK_FREESPACE_PROCESSING", when(true, "1MB")),
            ("DATA_BACKUP_STORE", when(true, "FILESYSTEM")),
            ("DATA_BACKUP_ONEMPTYSTART", when(true, "report")),
            ("DATA_BACKUP_CONTINUOUS", Some(self.continuous.to_string())),
            (
                "DATA_BACKUP_CONTINUOUSINTERVAL",
                when(
                    !self.has_default_intervals,
                    &format!("{ARCHIVE_INTERVAL:?}"),
                ),
            ),
            (
                "DATA_BACKUP_CHECKPOINTINTERVAL",
                when(!self.has_default_intervals, "250ms"),
            ),
            ("DATA_BACKUP_SCHEDULE", when(self.scheduled, "PT1H")),
            ("DATA_BACKUP_ENCRYPTION_KEY", self.key.map(encryption_key)),
            (
                "DATA_BACKUP_ENCRYPTION_ALLOWUNENCRYPTED",
                when(self.key.is_none(), "true"),
            ),
            ("DATA_BACKUP_RETENTION_COUNT", Some(count.to_string())),
            (
                "DATA_BACKUP_RETENTION_WINDOW",
                when(hours > 0, &format!("PT{hours}H")).or_else(|| when(true, "none")),
            ),
            (
                "DATA_BACKUP_RETENTION_MANUAL",
                when(count > 0 || hours > 0, "true"),
            ),
            (
                "DATA_BACKUP_RETENTION_CLEANUPSCHEDULE",
                when(self.cleans_up, "PT20S"),
            ),
            ("INDEX_BACKUP", Some(self.index_backup.to_string())),
            (DISCARD, when(self.discards_history, "true")),
            ("STANDBY_ENABLED", when(self.standby, "true")),
            (
                "STANDBY_DELAY",
                when(has_delay, &format!("{}ms", self.delay_ms)),
            ),
            ("STANDBY_LEASE", when(archives && self.lease, "5s")),
            ("DRILL", when(self.drill, "true")),
        ];
        all.into_iter()
            .filter_map(|(name, value)| Some((format!("ZEEBE_BROKER_{name}"), value?)))
            .collect()
    }
}
