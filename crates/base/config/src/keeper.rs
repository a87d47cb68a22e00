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
    /// When the restore of the latest backup is rehearsed.
    pub rehearsal_schedule: Option<Recurrence>,
}

/// When something is done again and again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Recurrence {
    /// After each interval.
    Every(Duration),
    /// At the times of a cron expression, which only its user can check.
    Cron(String),
}

/// The rules for the backups to keep. One that any rule keeps stays.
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
    /// Whether nobody has chosen a rule, so that the default window applies, to base backups only.
    pub is_default: bool,
}

/// The shortest interval: more often than each second, a clock tells nothing new.
const INTERVAL_MIN: Duration = Duration::from_secs(1);

/// How long restore points are kept without a rule.
const DEFAULT_WINDOW: Duration = Duration::from_secs(30 * 86_400);

/// More backups than this are too many to list, so no rule needs to keep more.
const COUNT_MAX: u64 = 100_000;

impl KeeperConfig {
    /// Reads and checks the settings.
    pub(crate) fn from_source(source: &Source) -> Result<KeeperConfig, ConfigError> {
        let key = |name: &str| format!("zeebe.broker.data.backup.{name}");
        Ok(KeeperConfig {
            schedule: recurrence(source, &key("schedule"))?,
            retention: BackupRetention::from_source(source)?,
            cleanup_schedule: recurrence(source, &key("retention.cleanupSchedule"))?,
            verify_within: duration(source, &key("verifyWithin"))?,
            rehearsal_schedule: recurrence(source, &key("rehearsalSchedule"))?,
        })
    }
}

impl BackupRetention {
    fn from_source(source: &Source) -> Result<BackupRetention, ConfigError> {
        let key = |name: &str| format!("zeebe.broker.data.backup.retention.{name}");
        let count = |name: &str| -> Result<u32, ConfigError> {
            let count = source.number(&key(name), 0, COUNT_MAX)?;
            Ok(u32::try_from(count).unwrap_or(u32::MAX))
        };
        let window = wanted(source, &key("window"))?.map(|text| {
            let period = units::period(&text).filter(|time| *time >= INTERVAL_MIN);
            let expected = format!("{}, of at least a second, or none", units::PERIOD);
            period.ok_or_else(|| source.wrong(&key("window"), &text, &expected))
        });
        let chosen = BackupRetention {
            window: window.transpose()?,
            count: count("count")?,
            hourly: count("hourly")?,
            daily: count("daily")?,
            weekly: count("weekly")?,
            monthly: count("monthly")?,
            ..BackupRetention::default()
        };
        let manual = source.boolean(&key("manual"))?;
        if chosen != BackupRetention::default() || source.given(&key("window"))?.is_some() {
            return Ok(BackupRetention { manual, ..chosen });
        }
        if manual {
            let expected = format!(
                "false without a rule such as {}, because the default retention deletes only base backups",
                key("window")
            );
            return Err(source.wrong(&key("manual"), "true", &expected));
        }
        Ok(BackupRetention {
            window: Some(DEFAULT_WINDOW),
            is_default: true,
            ..chosen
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
    // With a rule that counts backups, 1M as a minute would displace those of each month.
    let is_ambiguous = text.ends_with('M') || units::integer::<u64>(&text).is_some();
    let interval = if is_ambiguous {
        units::period(&text)
    } else {
        units::duration(&text)
    };
    let interval = interval.filter(|interval| *interval >= INTERVAL_MIN);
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
