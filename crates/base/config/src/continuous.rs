//! Settings of the continuous backup: the journal of the partitions' logs in the backup store.

use std::time::Duration;

use crate::{ConfigError, Source, standby};

/// Settings of the continuous backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContinuousConfig {
    /// Time between two moments that can be restored.
    pub cut_interval: Duration,
    /// Time between two segments of a partition's journal.
    pub interval: Duration,
    /// Bytes of the log after which a segment is stored early.
    pub bytes: u64,
}

/// The shortest interval of either kind. Shorter ones cost more than they save.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
/// The longest one. Then a backup is the better choice.
const INTERVAL_MAX: Duration = Duration::from_secs(60 * 60);
/// Limits of the bytes: a request for less costs more than its content, and readers keep whole
/// segments in memory.
const BYTES: std::ops::RangeInclusive<u64> = 64 << 10..=16 << 20;

impl ContinuousConfig {
    /// Reads and checks the settings; `None` if the continuous backup is off.
    pub fn from_source(source: &Source) -> Result<Option<ContinuousConfig>, ConfigError> {
        let interval = |key: &str| {
            let interval = source.duration(key)?;
            match (INTERVAL_MIN..=INTERVAL_MAX).contains(&interval) {
                true => Ok(interval),
                false => Err(source.wrong(key, &source.text(key)?, "a time from 100ms to 1h")),
            }
        };
        let key = "zeebe.broker.data.backup.continuousBytes";
        let bytes = source.bytes(key)?;
        if !BYTES.contains(&bytes) {
            return Err(source.wrong(key, &source.text(key)?, "a size from 64KB to 16MB"));
        }
        let continuous = ContinuousConfig {
            cut_interval: interval("zeebe.broker.data.backup.checkpointInterval")?,
            interval: interval("zeebe.broker.data.backup.continuousInterval")?,
            bytes,
        };
        let key = "zeebe.broker.data.backup.continuous";
        let (is_on, is_standby) = (source.boolean(key)?, source.boolean(standby::ENABLED)?);
        if is_standby && !is_on {
            let expected = "true or unset with zeebe.broker.standby.enabled, because a promoted standby continues the log archive";
            return Err(source.wrong(key, &source.text(key)?, expected));
        }
        Ok(is_on.then_some(continuous))
    }
}
