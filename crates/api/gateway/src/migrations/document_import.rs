//! Imports a document directory into the partitions.
//!
//! **Invariant**: only the partitions record what is imported or deleted, and the files stay. So an
//! import can be interrupted or run by several gateways, and a restore to an earlier point repeats
//! it.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use skep_dispatch::Brokers;
use skep_protocol::{DocumentIntent, RejectionType};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::Directory;
use crate::config::GatewayConfig;
use crate::limits::{DOCUMENT_RETRY_PAUSE, IMPORT_PAUSE, IMPORT_PAUSE_MAX, IMPORT_PAUSE_PER_FILE};
use crate::stored_documents::{Head, Replicated, StoreError};

/// The result of one pass over the directory.
#[derive(Default)]
struct Pass {
    files: u32,
    imported: u32,
    failed: u32,
    first_failure: Option<StoreError>,
    /// Whether it ended early because the cluster did not answer.
    is_interrupted: bool,
}

/// Imports the configured document directory, and removes its expired files. Runs until it is
/// dropped, since a standalone gateway outlives a restore.
pub async fn import_documents(config: GatewayConfig, brokers: Arc<dyn Brokers>) {
    let Some(path) = config.documents else {
        return;
    };
    let directory = Directory::new(path.clone());
    let replicated = Replicated::new(brokers, config.request_timeout);
    let (mut cleaned, mut reported) = (None::<Instant>, None);
    loop {
        if cleaned.is_none_or(|time| time.elapsed() >= IMPORT_PAUSE_MAX) {
            cleaned = Some(Instant::now());
            let directory = directory.clone();
            tokio::task::spawn_blocking(move || directory.delete_expired());
        }
        if replicated.brokers.topology().require_primary().is_err() {
            sleep(DOCUMENT_RETRY_PAUSE).await;
            continue;
        }
        let pass = import_all(&replicated, &directory).await;
        let Pass {
            files,
            imported,
            failed,
            ..
        } = pass;
        let result = Some((failed, pass.is_interrupted));
        if files > 0 && (imported > 0 || reported != result) {
            reported = result;
            let directory = path.display();
            match &pass.first_failure {
                None => info!(%directory, files, imported, "the document directory is imported"),
                Some(error) => warn!(
                    %directory, imported, failed, %error,
                    "some documents are not replicated or backed up yet; the import will be retried"
                ),
            }
        }
        let checked = if pass.is_interrupted { 0 } else { files };
        sleep((IMPORT_PAUSE + IMPORT_PAUSE_PER_FILE * checked).min(IMPORT_PAUSE_MAX)).await;
    }
}

/// Imports what the partitions still lack of a directory, so that every gateway can read it and the
/// directory's broker may leave. It can be repeated. The error is in words for the operator.
pub async fn finish_document_import(
    directory: &Path,
    brokers: Arc<dyn Brokers>,
    request_timeout: Duration,
) -> Result<(), String> {
    let replicated = Replicated::new(brokers, request_timeout);
    let pass = import_all(&replicated, &Directory::new(directory.to_owned())).await;
    let way_out = match pass.is_interrupted {
        true => "The import goes on when all partitions have a leader",
        false => "Repair the files, or move them out of the directory to give them up",
    };
    pass.first_failure.map_or(Ok(()), |error| {
        Err(format!(
            "not all documents in {} are replicated yet: {error}. {way_out}",
            directory.display()
        ))
    })
}

async fn import_all(replicated: &Replicated, directory: &Directory) -> Pass {
    let (sender, mut heads) = mpsc::channel(1);
    let listed = directory.clone();
    tokio::task::spawn_blocking(move || {
        listed.list(&mut |head| sender.blocking_send(head).is_ok())
    });
    let mut pass = Pass::default();
    while !pass.is_interrupted
        && let Some(head) = heads.recv().await
    {
        pass.files += 1;
        let imported = match head {
            Ok(head) => import_file(replicated, directory, &head).await,
            Err(error) => Err(error),
        };
        match imported {
            Ok(was_missing) => pass.imported += u32::from(was_missing),
            Err(error) => {
                pass.failed += 1;
                pass.is_interrupted = matches!(error, StoreError::Cluster(_));
                pass.first_failure.get_or_insert(error);
            }
        }
    }
    pass
}

/// Imports a file unless its partition has it or has deleted it. Returns whether it was missing.
pub(crate) async fn import_file(
    replicated: &Replicated,
    directory: &Directory,
    head: &Head,
) -> Result<bool, StoreError> {
    // Without an upload, the command is rejected exactly if the content is needed.
    match replicated
        .send(DocumentIntent::Import, head.to_document().for_record())
        .await
    {
        Err(error) if error.is(RejectionType::InvalidState) => {}
        known => return known.map(|_| false),
    }
    let (head, content) = match directory.run(&head.document_id, Directory::read).await {
        Err(StoreError::NotFound(_)) => return Ok(false),
        read => read?,
    };
    let mut transfer = replicated.begin(&head.document_id).await?;
    transfer.write(&content).await?;
    transfer.flush().await?;
    transfer
        .commit(DocumentIntent::Import, head.to_document())
        .await?;
    Ok(true)
}
