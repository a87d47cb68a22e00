//! Waits for the first backup of `skep dev`.

use std::time::Duration;

use skep_backup::BackupState;
use skep_config::BrokerConfig;
use tokio::time::timeout;

use crate::backup::store::Store;

/// A new broker takes its base backup within about a second.
const FIRST_BACKUP_TIMEOUT: Duration = Duration::from_secs(15);
const FIRST_BACKUP_INTERVAL: Duration = Duration::from_millis(100);

/// Waits a while until the store has a completed backup. If none comes, the broker reports that.
pub async fn await_first_backup(config: &BrokerConfig) {
    let completed = async {
        let store = Store::at(config.backup.store.as_ref()?, config.clone()).ok()?;
        while !store
            .list()
            .await
            .ok()?
            .iter()
            .any(|one| one.has_state(BackupState::Completed))
        {
            tokio::time::sleep(FIRST_BACKUP_INTERVAL).await;
        }
        Some(())
    };
    let _ = timeout(FIRST_BACKUP_TIMEOUT, completed).await;
}
