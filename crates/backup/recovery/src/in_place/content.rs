//! The content that a broker prepares beside its data.
//!
//! It is restored on a thread of its own with the lowest priority, since restoring works without
//! ever waiting for long, and this broker still serves.

use std::path::Path;
use std::sync::Arc;

use skep_admin::{Reply, RequestError, Selection};
use skep_backup::{Cancel, RestoreError};
use skep_backup_service::store::open_blob_store;
use skep_config::BrokerConfig;
use skep_data_dir::{DataDirState, Incarnation, inspect_data_dir};
use tokio::sync::oneshot;

use crate::in_place::host::FromStore;
use crate::in_place::read::Read;
use crate::restore::{Erased, LayoutSource, OUTAGE_PATIENCE, RestoreRequest, Restored, restore};

/// Restores into a directory, which is empty; or finds out whether it could. The brokers of one
/// restore have the same `id`, which no other restore has.
pub async fn fill(
    config: &BrokerConfig,
    (selection, id, from_store): (Selection, &str, FromStore),
    (directory, dry_run): (&Path, bool),
    read: Arc<Read>,
    cancel: Cancel,
) -> Reply<Restored> {
    let Some(store) = config.backup.store.clone() else {
        let text = "no backup store is configured (zeebe.broker.data.backup.store)";
        return Err(RequestError::Conflict(text.to_owned()));
    };
    let mut config = config.clone();
    config.data.directory = directory.to_owned();
    let (id, (tell, told)) = (id.to_owned(), oneshot::channel());
    let run = move || {
        let work = async {
            let store = open_blob_store(&store).map_err(|error| error.to_string())?;
            let request = RestoreRequest {
                keeps_identity: from_store.identity,
                erased: match from_store.facts {
                    // The choice is applied when the facts of the running brokers are added.
                    true => Erased::StaysErased,
                    false => Erased::Ignored,
                },
                patience: OUTAGE_PATIENCE,
                layout: LayoutSource::InEffect,
                // Only backups with an index keep its segments in the store.
                defers_history: config.index.as_ref().is_some_and(|it| it.backup),
                point: selection.point.into(),
                timeline: selection.timeline,
                nonce: id,
                dry_run,
            };
            let restored = restore(&config, &store, &request, read, cancel).await;
            let restored = restored.map_err(|error| error.to_string())?;
            for note in restored.notes.iter().filter(|_| !dry_run) {
                tracing::warn!("{note}");
            }
            Ok(restored)
        };
        // Somebody waits for the answer of a dry run, which does next to nothing.
        if !dry_run {
            skep_governor::lower_thread_priority(skep_governor::BACKGROUND_NICENESS);
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        let restored = match runtime {
            Ok(runtime) => runtime.block_on(work),
            Err(error) => Err(format!("start a thread: {error}")),
        };
        // The broker may have stopped.
        let _ = tell.send(restored);
    };
    let started = std::thread::Builder::new()
        .name("restore".to_owned())
        .spawn(run);
    started.map_err(|error| RequestError::Failed(format!("start a thread: {error}")))?;
    match told.await {
        Ok(restored) => restored.map_err(RequestError::Conflict),
        Err(_) => Err(RequestError::Failed(
            "an internal check has failed, which the log shows".to_owned(),
        )),
    }
}

/// The incarnation of what was restored into a directory.
pub fn incarnation(directory: &Path) -> Result<Incarnation, RestoreError> {
    match inspect_data_dir(directory)? {
        DataDirState::Restored(marker) => Ok(marker.incarnation),
        _ => Err(RestoreError::MarkerDamaged {
            path: directory.to_owned(),
            detail: "nothing was restored there".to_owned(),
        }),
    }
}
