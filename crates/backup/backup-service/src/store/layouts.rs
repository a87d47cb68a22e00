//! Keeps a member's layout in the backup store, so that a restore can recreate it.

use std::time::Duration;

use skep_backup::history::layouts::StoredLayout;
use skep_config::Layout;
use skep_ownership::Access;
use skep_system::clock::now_ms;
use tokio::time::timeout;
use tracing::debug;

use super::StoreOfBroker;

/// How often a new log is looked for, which costs no request, and a failed write is repeated.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Stores each layout once for each log. `observe` returns the layout, unless it is changing, and a
/// future for the next change. Never ends.
pub async fn record_layouts<F: Future>(
    store: &StoreOfBroker,
    node: u32,
    configured: [u32; 3],
    observe: impl Fn() -> (Option<Layout>, F),
) {
    let mut written = None;
    loop {
        store
            .owned
            .await_permit(|it| it.allows(Access::Write))
            .await;
        let ((layout, changed), log) = (observe(), store.owned.continuity().evidence().log);
        if let Some(layout) = layout.filter(|it| it.brokers.contains(&node))
            && written != Some((log.clone(), layout.version))
        {
            let stored = StoredLayout {
                layout,
                node,
                configured,
                time_ms: now_ms(),
            };
            match stored.write(&*store.blobs, &log).await {
                Ok(()) => written = Some((log, stored.layout.version)),
                // The store's other users report an outage.
                Err(error) => debug!(%error, "the layout cannot be stored yet"),
            }
        }
        let _ = timeout(CHECK_INTERVAL, changed).await;
    }
}
