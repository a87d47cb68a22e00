//! `skep backup copy`: a second copy of a backup in another store.

use std::path::Path;

use indicatif::HumanBytes;
use skep_backup::{CopyError, CopyReport};
use skep_backup_service::store::{Purpose, open_store};
use skep_config::BackupStoreConfig;

use crate::backup::arguments::BackupSource;
use crate::backup::reference::BackupReference;
use crate::backup::store::{self, Store};
use crate::failure::{Code, Failure};
use crate::{configuration, output};

/// Copies the backup to the store that the file describes.
pub async fn run(source: &BackupSource, id: BackupReference, to: &Path) -> Result<(), Failure> {
    let (ours, config) = Store::find(source)?;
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
    if other.location() == store.location() {
        let text = format!(
            "{} describes the store that the backup is in: name another one",
            to.display()
        );
        return Err(Failure::new(Code::Usage, text));
    }
    let id = store.find_completed(id).await?;
    let report = store.copy(id, &other).await.map_err(failure)?;
    let CopyReport {
        copied,
        bytes_copied,
        there,
        segments,
    } = report;
    if source.json {
        let report = serde_json::json!({
            "backupId": id, "copiedObjects": copied, "copiedBytes": bytes_copied, "presentObjects": there,
            "copiedSegments": segments,
        });
        return output::print_line(format_args!("{report}"));
    }
    let journal = match segments {
        0 => String::new(),
        _ => format!(" Of the journal behind it, {segments} segments were copied."),
    };
    output::print_line(format_args!(
        "Backup {id} is in {}: {copied} objects copied ({}), {there} were there already.{journal}",
        other.location(),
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
