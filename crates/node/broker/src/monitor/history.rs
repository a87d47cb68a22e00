//! Reports history that is not restored yet, or does not stay for its retention period.

use std::time::Duration;

use skep_admin::conditions::Kind;
use skep_backup::journal::shown;
use skep_consumers::index::Shown;
use skep_index::{Needs, Usage};
use skep_protocol::PartitionId;

/// The conditions of a broker's indexes, with their causes.
pub fn of_history(indexes: &[Usage]) -> Vec<(Kind, String)> {
    let shortfall = shortfall(indexes).map(|cause| (Kind::HistoryShort, cause));
    let truncated = indexes.iter().filter_map(Usage::truncated);
    let truncated = truncated.map(|key| (Kind::HistoryTruncated, truncation(key)));
    let lost = indexes.iter().filter_map(loss);
    let lost = lost.map(|cause| (Kind::HistoryLost, cause));
    shortfall.into_iter().chain(truncated).chain(lost).collect()
}

/// What an index lacks since it was rebuilt.
pub fn loss(usage: &Usage) -> Option<String> {
    let (id, time) = (usage.partition, shown(usage.lost_until?.unsigned_abs()));
    Some(format!(
        "The index of partition {id} was rebuilt, or has discarded missing history. Searches and new backups lack instances that had ended by {time}"
    ))
}

/// The condition of an index that awaits history from another replica or from the backup store.
pub fn of_pending(id: PartitionId, shown: &Shown) -> Option<(Kind, String)> {
    if shown.is_asking() {
        let cause = format!(
            "Partition {id} is fetching its history from another replica or the backup store"
        );
        return Some((Kind::HistoryTransfer, cause));
    }
    let count = shown.index()?.pending().len();
    (count > 0).then(|| match shown.restore_failure() {
        None => (
            Kind::HistoryRestoring,
            format!("Partition {id} is restoring its history (segments left: {count})"),
        ),
        Some(reason) => (
            Kind::HistoryMissing,
            format!(
                "Partition {id} cannot restore some history (segments left: {count}): {reason}"
            ),
        ),
    })
}

fn truncation(key: i64) -> String {
    format!(
        "Process instance {key} was filling the index, so its earlier steps and former variable values were deleted"
    )
}

fn shortfall(indexes: &[Usage]) -> Option<String> {
    let all = || indexes.iter().filter_map(|it| it.shortfall);
    let age = period(all().map(|it| it.age).min()?);
    let verb = if all().any(|it| it.has_begun) {
        "is"
    } else {
        "will be"
    };
    let need = |name: &str, of: fn(Needs) -> Option<u64>| {
        let bytes = all().filter_map(|it| of(it.needs)).max()?;
        Some(format!("{name} of {}", size(bytes)))
    };
    let needs = [
        need("a zeebe.broker.index.retention.maximumSize", |it| it.limit),
        need("a disk", |it| it.disk),
        need("a zeebe.memory.budget", |it| it.memory),
    ];
    let needs = Vec::from_iter(needs.into_iter().flatten()).join(" and ");
    let effect = match all().any(|it| it.needs.limit.is_some()) {
        true => format!("History {verb} deleted before its minimum age"),
        false => "History outgrows the broker, which refuses new work once its disk is full".into(),
    };
    Some(format!(
        "{effect}: at the recent rate, the index has room for {age}. The full retention period needs {needs}"
    ))
}

fn period(age: Duration) -> String {
    match age.as_secs() / 60 {
        0 => "less than a minute of it".to_owned(),
        minutes @ 1..120 => format!("{minutes} min"),
        minutes @ 120..2_880 => format!("{} hours", minutes / 60),
        minutes => format!("{} days", minutes / 1_440),
    }
}

/// Rounded up, in the units of the settings.
fn size(bytes: u64) -> String {
    match bytes < 10 << 30 {
        true => format!("{} MB", bytes.div_ceil(1 << 20)),
        false => format!("{} GB", bytes.div_ceil(1 << 30)),
    }
}
