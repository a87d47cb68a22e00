//! What the operator reads about a restore: which state it was, and what is lost.

use indicatif::HumanBytes;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use skep_config::BrokerConfig;
use skep_protocol::CutId;
use skep_recovery::restore::{
    LayoutSource, Outcome, Place, RestoreRequest, Restored, WantedPoint, describe_layout,
};
use tracing::{info, warn};

use super::choice::{RestoreChoice, show_time};

/// What is going to be restored.
pub fn wanted(choice: RestoreChoice, point: WantedPoint) -> String {
    let zone = TimeZone::system();
    match (choice, point) {
        (RestoreChoice::At { time, is_local }, _) => {
            let by = if is_local {
                " (by the time zone of this machine)"
            } else {
                ""
            };
            format!(
                "the last restore point until {}{by}",
                show_time(time, &zone)
            )
        }
        (_, WantedPoint::Backup(id)) => format!("backup {id}"),
        (_, WantedPoint::LatestBackup) => "the latest backup".to_owned(),
        _ => "the newest restore point".to_owned(),
    }
}

/// Logs the result.
pub fn say(restored: &Restored, config: &BrokerConfig, request: &RestoreRequest) {
    let directory = config.data.directory.display();
    let zone = TimeZone::system();
    let point = name(restored, &zone);
    let after = restored.place.as_ref().map_or_else(String::new, |place| {
        after(place, !restored.notes.is_empty())
    });
    for note in &restored.notes {
        warn!("{}", crate::text::line(note));
    }
    if let Some(gap) = restored.place.as_ref().and_then(|one| one.gap.as_ref()) {
        warn!("The log archive has a gap: {}", crate::text::line(gap));
    }
    if restored.predates_documents {
        warn!(
            "backup {} was taken below feature level 3 and contains no uploaded documents. If there were any, copy the directory 'documents' into the restored data directory",
            restored.point.backup
        );
    }
    match &restored.outcome {
        Outcome::Done if !restored.layout.brokers.contains(&config.node_id) => warn!(
            "Broker {} got no data from {point}, and starts as a spare one: the restored cluster has {}",
            config.node_id,
            describe_layout(&restored.layout)
        ),
        Outcome::Done => info!("Successfully restored broker from {point}{after}"),
        Outcome::Already { has_run } => {
            info!("{directory} was restored from {point} before; nothing was changed");
            if *has_run {
                warn!(
                    "a broker has run on it since. To restore {point} again, move the data directories of all brokers aside, and restore each of them with the same new --nonce; a broker that was forgotten then cannot join"
                );
            }
        }
        Outcome::WouldDo {
            partitions,
            chunks,
            stored_bytes,
        } => info!(
            partitions,
            chunks,
            "Dry run: {point} can be restored into {directory}; {} would be read. Their content was not checked ('skep backup verify' does that). Nothing was changed{after}",
            HumanBytes(*stored_bytes)
        ),
    }
    let is_open = config
        .gateway
        .as_ref()
        .is_some_and(|it| it.authentication.is_none());
    let is_new = !matches!(restored.outcome, Outcome::Already { .. });
    if is_new && restored.has_newest_identity {
        info!(
            "The users, passwords, roles and authorizations are the newest ones in the backup store; --restore-identity takes those of the restore point instead"
        );
    } else if is_new && !is_open {
        warn!(
            "This restore brings the users, passwords, roles and authorizations of {point}. Repeat later revocations and password changes before clients connect. 'skep identity recover-admin' sets an administrator's password"
        );
    }
    say_layout(restored, config, request);
}

/// Logs which brokers and partitions the restored cluster has.
fn say_layout(restored: &Restored, config: &BrokerConfig, request: &RestoreRequest) {
    let layout = &restored.layout;
    let option = match request.layout {
        LayoutSource::Configuration => " --configured-layout",
        _ => "",
    };
    if let Some(difference) = &restored.layout_difference {
        warn!("{difference}");
    }
    if layout.placement != config.cluster.configured.placement {
        info!(
            "The cluster was scaled, and keeps {}, {}. Restore each of these brokers. For the configured numbers, restore into empty directories with --configured-layout",
            crate::text::counted(layout.partition_count(), "partition"),
            describe_layout(layout)
        );
    }
    if restored.added > 0 && layout.version > 0 {
        warn!(
            "The cluster got {} after the restore point, which begin without any instances",
            crate::text::counted(restored.added, "partition")
        );
    } else if restored.added > 0 {
        warn!(
            "The backup has {}, and partitionsCount is {}: {} begin without any instances. If that is not what you want, correct partitionsCount on all brokers, empty their data directories, and restore again",
            crate::text::counted(layout.partition_count() - restored.added, "partition"),
            layout.partition_count(),
            restored.added,
        );
    }
    if restored.place.is_some() && layout.size() > 1 {
        info!(
            "All brokers need the same state. On the others: skep restore {}{}",
            exactly(restored, &request.nonce) + option,
            restored
                .timeline
                .map_or_else(String::new, |number| format!(" --timeline={number}"))
        );
    }
}

/// What was restored, with its time if that is known.
fn name(restored: &Restored, zone: &TimeZone) -> String {
    let backup = restored.point.backup;
    let Some(place) = &restored.place else {
        return format!("backup {backup}");
    };
    let time = shown(place.time_ms as i64, zone);
    match restored.point.cut {
        CutId::NONE => format!("backup {backup}, the state of {time}"),
        _ => format!("backup {backup} and its log archive, the state of {time}"),
    }
}

/// What is lost, as a sentence.
fn after(place: &Place, has_notes: bool) -> String {
    let lost = place.newest_ms.saturating_sub(place.time_ms);
    let reason = place.gap.as_deref().map_or_else(String::new, |gap| {
        format!(" The restore stops early: {gap}.")
    });
    match lost {
        0 if place.gap.is_some() => format!(".{reason}"),
        0 if has_notes => ". The warnings above name what is not restored.".to_owned(),
        0 => ". The backup store has nothing after it.".to_owned(),
        lost => format!(
            ". At least the last {} of work are not restored.{reason}",
            long(lost)
        ),
    }
}

/// The arguments that give exactly this state again. The time is that of UTC, since names of systemd
/// units may not have a plus sign.
fn exactly(restored: &Restored, nonce: &str) -> String {
    let (point, place) = (restored.point, restored.place.as_ref());
    let point = match point.cut {
        CutId::NONE => format!("--backupId={}", point.backup),
        cut => {
            let time = Timestamp::from_millisecond(
                place.map_or(cut.0, |place| place.time_ms.cast_signed()),
            );
            format!("--to={}", time.unwrap_or(Timestamp::MAX))
        }
    };
    match nonce {
        "" => point,
        nonce => format!("{point} --nonce='{nonce}'"),
    }
}

fn shown(time_ms: i64, zone: &TimeZone) -> String {
    let time = Timestamp::from_millisecond(time_ms);
    time.map_or_else(|_| time_ms.to_string(), |time| show_time(time, zone))
}

/// A duration that can be grasped at once.
fn long(ms: u64) -> String {
    let (seconds, minutes) = (ms / 1000, ms / 60_000);
    match ms {
        0..10_000 => format!("{}.{} s", seconds, ms % 1000 / 100),
        10_000..120_000 => format!("{seconds} s"),
        120_000..7_200_000 => format!("{minutes} min"),
        _ => format!("{} h {} min", minutes / 60, minutes % 60),
    }
}

#[cfg(test)]
mod tests {
    use skep_backup::{BackupId, RestorePoint};

    use super::*;

    const TIME: u64 = 1_766_063_000_512;

    fn restored(cut: i64, newest_ms: u64) -> Restored {
        Restored {
            timeline: None,
            notes: Vec::new(),
            predates_documents: false,
            has_newest_identity: false,
            shared_until_ms: None,
            outcome: Outcome::Done,
            point: RestorePoint {
                backup: BackupId::new(7),
                cut: CutId(cut),
            },
            place: Some(Place {
                time_ms: TIME,
                newest_ms,
                gap: None,
            }),
            added: 0,
            layout: skep_config::Layout::round_robin(1, 1, 1),
            layout_difference: None,
        }
    }

    #[test]
    fn operator_reads_which_moment_it_is_and_what_is_lost() {
        let name = |cut| name(&restored(cut, TIME), &TimeZone::UTC);
        let time = "the state of 2025-12-18T13:03:20.512+00:00";
        assert_eq!(name(0), format!("backup 7, {time}"));
        let of_journal = format!("backup 7 and its log archive, {time}");
        assert_eq!(name(TIME as i64), of_journal);
        let after = |later| after(&restored(0, TIME + later).place.unwrap(), false);
        assert_eq!(after(0), ". The backup store has nothing after it.");
        for (later, expected) in [
            (1_234, "1.2 s"),
            (61_000, "61 s"),
            (3_600_000, "60 min"),
            (86_399_999, "23 h 59 min"),
        ] {
            let text = format!(". At least the last {expected} of work are not restored.");
            assert_eq!(after(later), text);
        }
    }

    #[test]
    fn other_brokers_are_told_exactly_what_to_restore() {
        let exactly = |cut, nonce| exactly(&restored(cut, 0), nonce);
        assert_eq!(exactly(0, ""), "--backupId=7");
        assert_eq!(
            exactly(TIME as i64, "once more"),
            "--to=2025-12-18T13:03:20.512Z --nonce='once more'"
        );
    }
}
