//! The keys of how and when backups are taken.

use super::{Property, key};

pub(super) const PROPERTIES: &[Property] = &[
    key(
        "zeebe.broker.data.backup.schedule",
        "",
        "When a backup is taken: an interval such as PT1H, a cron expression of six fields such as 0 0 3 * * * (second, minute, hour, day of month, month, day of week; in the broker's time zone), or none.",
    ),
    key(
        "zeebe.broker.data.backup.retention.window",
        "",
        "Keeps the restore points, base backups and scheduled backups of this period, such as 7d, and the backup before it; none for no such rule. Each retention rule keeps what it says. Without any, restore points and base backups are kept for 30 days, and all other backups stay.",
    ),
    key(
        "zeebe.broker.data.backup.retention.count",
        "0",
        "Keeps this number of the latest base and scheduled backups; 0 for no such rule.",
    ),
    key(
        "zeebe.broker.data.backup.retention.hourly",
        "0",
        "Keeps the last base or scheduled backup of each hour, for this number of hours that have one.",
    ),
    key(
        "zeebe.broker.data.backup.retention.daily",
        "0",
        "The same for days, in the broker's time zone.",
    ),
    key(
        "zeebe.broker.data.backup.retention.weekly",
        "0",
        "The same for weeks, which begin on Monday.",
    ),
    key(
        "zeebe.broker.data.backup.retention.monthly",
        "0",
        "The same for months.",
    ),
    key(
        "zeebe.broker.data.backup.retention.manual",
        "false",
        "Whether the rules are also for backups that somebody has taken by hand. Otherwise these stay until somebody deletes them.",
    ),
    key(
        "zeebe.broker.data.backup.retention.cleanupSchedule",
        "PT1H",
        "When backups are deleted that no rule keeps: an interval, a cron expression, or none.",
    ),
    key(
        "zeebe.broker.data.backup.verifyWithin",
        "P7D",
        "Within which time all stored backups are read back and checked, part by part; none to leave that to skep backup verify.",
    ),
    key(
        "zeebe.broker.data.backup.rehearsalSchedule",
        "none",
        "When a broker rehearses the restore of the latest backup in its TMPDIR: an interval, a cron expression, or none.",
    ),
    key(
        "zeebe.broker.data.backup.uploadTimeout",
        "1h",
        "How long the upload of one partition may make no progress before its backup fails.",
    ),
    key(
        "zeebe.broker.data.backup.uploadBytesPerSecond",
        "0",
        "Bandwidth of one partition's upload, such as 50MB; 0 for no limit.",
    ),
    key(
        "zeebe.broker.data.backup.uploadFrom",
        "LEADER",
        "Which replica of a partition uploads its state: LEADER, or FOLLOWER to spare the leader (which uploads it if no follower can).",
    ),
    key(
        "zeebe.broker.data.backup.onEmptyStart",
        "wait",
        "What a cluster without data does if the store has backups, until a restore or 'skep cluster accept-empty': wait (it serves nothing, also while the store cannot be read) or report (it serves, and health reports it).",
    ),
    key(
        "zeebe.broker.data.backup.continuous",
        "true",
        "With a backup store, and in test mode only if it is set: whether the partitions' logs are archived all the time, so that every second of the retention window can be restored, and the loss of all brokers loses at most continuousInterval and checkpointInterval together.",
    ),
    key(
        "zeebe.broker.data.backup.checkpointInterval",
        "1s",
        "With the continuous backup: time between two moments that can be restored, from 100ms to 1h.",
    ),
    key(
        "zeebe.broker.data.backup.continuousInterval",
        "5s",
        "With the continuous backup: how often what is new is stored, from 100ms to 1h. Shorter intervals cost more requests to the store.",
    ),
    key(
        "zeebe.broker.data.backup.continuousBytes",
        "4MB",
        "With the continuous backup: bytes of a partition's log that are stored at once, even before the interval is over.",
    ),
    key(
        "zeebe.broker.standby.enabled",
        "false",
        "Whether a broker without data starts as a standby of the cluster in the backup store. Needs the continuous backup. Afterwards the data directory determines the role, so the setting can stay after a promotion.",
    ),
    key(
        "zeebe.broker.standby.delay",
        "0",
        "How far a standby stays behind the primary, from 1s to 365d; 0 for no delay. It can be promoted to any point since.",
    ),
    key(
        "zeebe.broker.standby.lease",
        "0",
        "Strict fencing: a primary stops taking commands this long after it last read the backup store, and a promotion waits as long. From 2s to 1h; with 0, an outage of the store never stops the primary.",
    ),
    key(
        "zeebe.broker.standby.heartbeatInterval",
        "10s",
        "With the continuous backup: how often an idle primary writes a heartbeat to the store, so that a standby can tell it from a failed one. From 100ms to 1h; 0 for none.",
    ),
];
