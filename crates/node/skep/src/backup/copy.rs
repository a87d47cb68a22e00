//! `skep backup copy`: a second copy of a backup in another store.

use std::path::Path;

use indicatif::HumanBytes;
use skep_backup::history::{Planner, Search, hold_for_copy};
use skep_backup::{BackupId, CopyError, CopyReport, RetryPolicy, is_same_store};
use skep_backup_service::store::{Purpose, open_store};
use skep_blob::BlobStore;
use skep_config::BackupStoreConfig;
use skep_recovery::planning::continuation;
use skep_system::clock::now_ms;

use crate::backup::reference::BackupReference;
use crate::backup::same_cluster::Proof;
use crate::backup::source::BackupSource;
use crate::backup::store::{self, Store};
use crate::failure::{Code, Failure};
use crate::{configuration, output};

/// Copies the backup to the store that the file describes.
pub async fn run(source: &BackupSource<'_>, id: BackupReference, to: &Path) -> Result<(), Failure> {
    let (ours, config) = Store::find(source, Proof::IfReachable).await?;
    let theirs = configuration::of_store(to)?;
    let is_sealed = |store: &BackupStoreConfig| matches!(store, BackupStoreConfig::Sealed(..));
    if is_sealed(&ours) && !is_sealed(&theirs) {
        let text = format!(
            "the backups are encrypted, and their copies would not be: set zeebe.broker.data.backup.encryption.key or \
             keyFile in {}. It may be another key",
            to.display()
        );
        return Err(Failure::new(Code::Usage, text));
    }
    let store = Store::at(&ours, config)?;
    let other = open_store(&theirs, Purpose::Write)?;
    let is_latest = id == BackupReference::Latest;
    let id = store.find_completed(id).await?;
    let retry = RetryPolicy::default();
    let is_same = is_same_store(store.blobs(), &other, id, &retry);
    if other.location() == store.location() || is_same.await.map_err(failure)? {
        let text = format!(
            "{} describes the store that the backup is in: name another one",
            to.display()
        );
        return Err(Failure::new(Code::Usage, text));
    }
    let begun_ms = now_ms();
    let mut report = store.copy(id, &other).await.map_err(failure)?;
    let check = async || match is_latest {
        true => check(&**store.blobs(), &*other, id).await,
        false => Ok(()),
    };
    let mut checked = check().await;
    if checked.as_ref().is_err_and(|it| it.code() == Code::Damaged) {
        let repair = store.repair_copy(id, &other).await.map_err(failure)?;
        report.repaired += repair.repaired;
        checked = check().await;
    }
    if report.has_archive
        && let Err(error) = hold(&ours, &*other, begun_ms).await
    {
        eprintln!(
            "warning: retention may delete archived log before the next copy: {error}. Allow writing below copy-holds/, or copy at least twice within the retention window"
        );
    }
    if report.gaps > 0 {
        eprintln!(
            "warning: the log archive in the copy has a new gap, because the source lacks those entries. 'skep backup timeline --store={}' shows which times can be restored",
            to.display()
        );
    }
    print(id, &other.location(), report, source.json)?;
    checked
}

/// Keeps retention in the source from deleting what the next copy needs.
async fn hold(
    source: &BackupStoreConfig,
    copy: &dyn BlobStore,
    begun_ms: u64,
) -> Result<(), Failure> {
    let source = open_store(source, Purpose::Maintain)?;
    let held = hold_for_copy(&*source, &copy.location(), begun_ms).await;
    held.map_err(|error| Failure::new(store::code(&error), error.to_string()))
}

/// Checks that a restore from the copy would give the current state.
async fn check(source: &dyn BlobStore, copy: &dyn BlobStore, id: BackupId) -> Result<(), Failure> {
    let search = Search::any(now_ms(), RetryPolicy::default());
    let current_log = async |store| {
        let planner = Planner::open(store, search)
            .await
            .map_err(store::archive_failure)?;
        Ok::<_, Failure>(
            planner
                .recorded()
                .history
                .current()
                .map(|current| current.log.clone()),
        )
    };
    if current_log(source).await? != current_log(copy).await? {
        let text = format!(
            "a restore from {} would not give this cluster's state, because its current timeline is another one. If a cluster was restored and started with that store, copy to a new base path; otherwise repeat the copy",
            copy.location()
        );
        return Err(Failure::new(Code::Refused, text));
    }
    let status = skep_backup::read_status(copy, id, 0, search.now_ms, &search.retry).await;
    let status = status.map_err(|error| failure(CopyError::Target(error)))?;
    if status
        .verified
        .is_some_and(|one| !one.sound || one.index_damaged)
    {
        let text = format!(
            "backup {id} is damaged in {}. Copy it to a new base path",
            copy.location()
        );
        return Err(Failure::new(Code::Damaged, text));
    }
    continuation(copy, search, id)
        .await
        .map(drop)
        .map_err(store::archive_failure)
}

fn print(id: BackupId, location: &str, report: CopyReport, json: bool) -> Result<(), Failure> {
    let CopyReport {
        copied,
        bytes_copied,
        there,
        repaired,
        segments,
        gaps,
        ..
    } = report;
    if json {
        let report = serde_json::json!({
            "backupId": id, "copiedObjects": copied, "copiedBytes": bytes_copied, "presentObjects": there,
            "copiedSegments": segments, "newGaps": gaps, "repairedObjects": repaired,
        });
        return output::print_line(format_args!("{report}"));
    }
    let journal = match segments {
        0 => String::new(),
        _ => format!(" Of the journal behind it, {segments} segments were copied."),
    };
    let repairs = match repaired {
        0 => String::new(),
        _ => format!(" Damaged objects that were replaced: {repaired}."),
    };
    output::print_line(format_args!(
        "Backup {id} is in {location}: {copied} objects copied ({}), {there} were there already.{repairs}{journal}",
        HumanBytes(bytes_copied),
    ))
}

fn failure(error: CopyError) -> Failure {
    let code = match &error {
        CopyError::Source(error) | CopyError::Target(error) => store::code(error),
        CopyError::Damaged { .. } => Code::Damaged,
        CopyError::Taken { .. } | CopyError::Foreign { .. } => Code::Refused,
        CopyError::BeingDeleted { .. } => Code::Unreachable,
    };
    Failure::new(code, error.to_string())
}
