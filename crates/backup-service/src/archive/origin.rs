//! Records in the backup store how a restored cluster began, so that moments since then can be
//! restored before it has a backup of its own, and what the restore has left behind is not taken for
//! its latest state.

use std::path::PathBuf;
use std::time::Duration;

use skep_backup::RetryPolicy;
use skep_backup::journal::{Origin, record_origin};
use skep_data_dir::{DataDirState, RestoreMarker, inspect_data_dir};
use tracing::warn;

use crate::settings::BackupSettings;

/// Pause after a failure.
const PAUSE: Duration = Duration::from_secs(30);

/// Records it if the data directory was restored. Repeats this until the store answers.
pub async fn record(settings: BackupSettings, data: PathBuf) {
    let Ok(DataDirState::Restored(marker)) = inspect_data_dir(&data) else {
        return;
    };
    let mut is_known = false;
    loop {
        match record_once(&settings, &marker).await {
            Ok(()) => return,
            Err(reason) if !is_known => {
                warn!(
                    reason,
                    "the backup store does not know yet that the cluster was restored; this is tried again"
                );
                is_known = true;
            }
            Err(_) => {}
        }
        tokio::time::sleep(PAUSE).await;
    }
}

async fn record_once(settings: &BackupSettings, marker: &RestoreMarker) -> Result<(), String> {
    let timeline = settings.timeline().await;
    let timeline = timeline.map_err(|error| error.to_string())?;
    let origin = Origin {
        timeline: timeline.ok_or("it has no owner yet")?,
        began_ms: marker.began_ms(),
        backup_id: marker.backup_id,
        cut: marker.cut,
        from: marker.timeline.clone(),
        partition_count: marker.partition_count,
    };
    let retry = RetryPolicy::never();
    let recorded = record_origin(&*settings.store, &origin, &retry);
    recorded.await.map_err(|error| error.to_string())
}
