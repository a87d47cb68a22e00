//! How backups look after themselves: when they are taken, kept and read back.

use std::time::Duration;

use crate::{ConfigError, Source, units};

/// Settings of the keeper.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeeperConfig {
    /// When backups are taken.
    pub schedule: Option<Recurrence>,
    /// Which backups are kept.
    pub retention: BackupRetention,
    /// When the others are deleted.
    pub cleanup_schedule: Option<Recurrence>,
    /// Within which time all stored backups are read back.
    pub verify_within: Option<Duration>,
    /// Whether automatic base backups avoid the ids that users choose. `skep dev` sets it.
    pub spares_ids: bool,
}

/// When something is done again and again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Recurrence {
    /// After each interval.
    Every(Duration),
    /// At the times of a cron expression, which only its user can check.
    Cron(String),
}

/// The rules for the backups to keep. One that any rule keeps stays; without a rule, all stay.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BackupRetention {
    /// Those of this time until now.
    pub window: Option<Duration>,
    /// This number of the latest ones.
    pub count: u32,
    /// The last one of each of this number of hours.
    pub hourly: u32,
    /// The same for days.
    pub daily: u32,
    /// The same for weeks.
    pub weekly: u32,
    /// The same for months.
    pub monthly: u32,
    /// Whether backups that an operator has taken are deleted too.
    pub manual: bool,
}

/// The shortest interval: more often than each second, a clock tells nothing new.
const INTERVAL_MIN: Duration = Duration::from_secs(1);

/// More backups than this are too many to list, so no rule needs to keep more.
const COUNT_MAX: u64 = 100_000;

impl KeeperConfig {
    /// Reads and checks the settings.
    pub(crate) fn from_source(source: &Source) -> Result<KeeperConfig, ConfigError> {
        let key = |name: &str| format!("zeebe.broker.data.backup.{name}");
        let count = |name: &str| -> Result<u32, ConfigError> {
            let count = source.number(&key(name), 0, COUNT_MAX)?;
            Ok(u32::try_from(count).unwrap_or(u32::MAX))
        };
        Ok(KeeperConfig {
            schedule: recurrence(source, &key("schedule"))?,
            retention: BackupRetention {
                window: duration(source, &key("retention.window"))?,
                count: count("retention.count")?,
                hourly: count("retention.hourly")?,
                daily: count("retention.daily")?,
                weekly: count("retention.weekly")?,
                monthly: count("retention.monthly")?,
                manual: source.boolean(&key("retention.manual"))?,
            },
            cleanup_schedule: recurrence(source, &key("retention.cleanupSchedule"))?,
            verify_within: duration(source, &key("verifyWithin"))?,
            spares_ids: false,
        })
    }
}

/// The text of a key, unless it is missing or `none`.
fn wanted(source: &Source, key: &str) -> Result<Option<String>, ConfigError> {
    let text = source.text(key)?.trim().to_owned();
    let is_none = text.is_empty() || text.eq_ignore_ascii_case("none");
    Ok((!is_none).then_some(text))
}

fn recurrence(source: &Source, key: &str) -> Result<Option<Recurrence>, ConfigError> {
    let Some(text) = wanted(source, key)? else {
        return Ok(None);
    };
    if text.starts_with('@') || text.contains(char::is_whitespace) {
        return Ok(Some(Recurrence::Cron(text)));
    }
    let interval = units::duration(&text).filter(|interval| *interval >= INTERVAL_MIN);
    let expected = "an interval of at least a second such as PT1H, a cron expression of six fields such as '0 0 3 * * *' (second, minute, hour, day of month, month, day of week), or none";
    match interval {
        Some(interval) => Ok(Some(Recurrence::Every(interval))),
        None => Err(source.wrong(key, &text, expected)),
    }
}

fn duration(source: &Source, key: &str) -> Result<Option<Duration>, ConfigError> {
    let Some(text) = wanted(source, key)? else {
        return Ok(None);
    };
    match units::duration(&text).filter(|time| *time >= INTERVAL_MIN) {
        Some(time) => Ok(Some(time)),
        None => Err(source.wrong(
            key,
            &text,
            "a time of at least a second such as P7D or PT36H, or none",
        )),
    }
}
