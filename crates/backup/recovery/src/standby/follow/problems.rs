//! What a follower tells the operator when it cannot advance.

use skep_backup::history::{History, Timeline};
use skep_backup::journal::shown;
use skep_backup::{BackupId, PartitionId, RestoreError};

pub(super) const DIVERGED: &str = "the primary has continued from another restore point, whose backup or log archive is not in the store yet; the standby keeps its data until it is";

pub(super) const UNREPAIRED: &str = "the standby's data must be loaded again, but the store has no restore point that is recent enough; take a backup on the primary";

pub(super) fn no_backup(location: &str) -> String {
    format!(
        "{location} has no usable backup of the primary yet; check that this is its backup store, and that it has zeebe.broker.data.backup.continuous=true"
    )
}

pub(super) fn no_archive(base: BackupId) -> String {
    format!(
        "no log archive continues backup {base}, so the standby advances only with each backup; set zeebe.broker.data.backup.continuous=true on the primary"
    )
}

pub(super) fn gap(reason: &str) -> String {
    format!(
        "the log archive cannot be followed: {reason}. The standby continues when the objects arrive, or from the primary's next backup"
    )
}

pub(super) fn stalled((partitions, later_ms): &(Vec<PartitionId>, u64)) -> String {
    let names = Vec::from_iter(partitions.iter().map(|id| format!("partition {id}")));
    format!(
        "The log archive of the primary's {} has stalled, so the other partitions' work until {} cannot be applied. A promotion leaves it out; 'skep standby diverged' then lists the instances to restore",
        names.join(", "),
        shown(*later_ms)
    )
}

pub(super) fn not_begun(timeline: &Timeline) -> String {
    format!(
        "The site that took over at {} (timeline {}) has archived nothing, so possibly no site is active. Start its brokers and check their backup store; if it is lost, run 'skep standby promote' here",
        shown(timeline.began_ms),
        timeline.number
    )
}

pub(crate) fn has_run(timeline: &Timeline) -> String {
    format!(
        "This site has already run timeline {} as the primary, but this broker's data directory is from before that, so it follows the archive. Start the site's other brokers; if none has newer data, no site is active: run 'skep standby promote'",
        timeline.number
    )
}

pub(super) fn forked(partition: PartitionId, time_ms: u64) -> String {
    format!(
        "The log archive of partition {partition} contradicts the standby's state: the primary has lost archived work, as after a rollback of its disk, and has continued without it. The standby keeps its data. To use that, run 'skep standby promote --to={}'; to follow the primary instead, give the standby new data directories",
        shown(time_ms)
    )
}

/// Replaces the advice to restore a backup by its id.
pub(super) fn hidden(detail: &str) -> String {
    let facts = detail
        .rsplit_once(", or name ")
        .map_or(detail, |(facts, _)| facts);
    format!(
        "{facts}. Restart the standby with the primary's encryption settings. If the key is lost, stop the primary and promote with --without-store --force"
    )
}

/// Names a current timeline that has no data in common with the followed one.
pub(super) fn unrelated(history: &History, followed: &Timeline) -> Option<String> {
    let current = history.current()?;
    (history.descent(current).last() != history.descent(followed).last()).then(|| {
        format!(
            "timeline {} began with other data, or with none, so the standby keeps that of timeline {}. Promote the standby or restore the primary; to follow the new cluster instead, give the standby new data directories, and keep these, which may have the only copy",
            current.number, followed.number
        )
    })
}

/// The advice of some errors suits only somebody who chooses a backup.
pub(crate) fn of_error(error: &RestoreError) -> String {
    const UPGRADE: &str = "upgrade the standby, which keeps its data meanwhile";
    match error {
        RestoreError::ChunkDamaged { path, kind, .. } => {
            format!(
                "chunk {path} is {kind}. The standby continues when the object arrives, or from the primary's next backup"
            )
        }
        RestoreError::JournalDamaged { detail, .. } => gap(detail),
        RestoreError::StateTooNew {
            found, supported, ..
        } => {
            format!(
                "the primary has state version {found}, this broker reads up to {supported}; {UPGRADE}"
            )
        }
        RestoreError::FormatTooNew {
            path,
            found,
            supported,
        } => {
            format!(
                "{path} has format version {found}, this broker reads up to {supported}; {UPGRADE}"
            )
        }
        RestoreError::PartitionCount { expected, found } => {
            format!(
                "the primary has {found} partitions, but this standby has {expected}. Set partitionsCount to {found} or more"
            )
        }
        RestoreError::Hidden(detail) => hidden(detail),
        error => error.to_string(),
    }
}

/// Names a fork that no operator has decided.
pub fn open_fork(history: &History) -> Option<String> {
    let (other, current) = (history.open_branches().last()?, history.current()?);
    Some(format!(
        "The history has forked: the standby follows timeline {}, but timeline {} may have other work. Run 'skep backup choose' on the primary that is the right one",
        current.number, other.number
    ))
}
