//! Keeps the backups of a cluster: takes them by schedule, deletes what no rule keeps, and reads
//! back what is stored.
//!
//! The broker that leads partition 1 does it. When it is lost, the next leader goes on from what
//! the store says, so nothing is handed over.
//!
//! **Invariants**
//! - Each time of the schedule causes one backup at most, also while two brokers keep backups
//!   ([`plan`] says why), and one that nobody was there for is made up for.
//! - The latest good backup is never deleted ([`skep_backup::RetentionRules`]).
//! - A failing store or partition delays the keeper and nothing else.

pub mod cluster;
pub mod figures;
pub mod keeping;
pub mod plan;
pub mod reader;
pub mod requests;
pub mod retention;
pub mod schedule;
pub mod settings;

use std::sync::Arc;

use skep_blob::BlobRef;
use skep_system::shutdown;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Keeps the backups until the broker stops, whenever this broker is the keeper.
pub fn start<C: cluster::Cluster>(
    cluster: &Arc<C>,
    (store, settings, shown): (
        &BlobRef,
        &Arc<settings::KeeperSettings>,
        &Arc<figures::Shown>,
    ),
    stopped: &watch::Receiver<bool>,
) -> [JoinHandle<()>; 3] {
    let keeper = keeping::Keeper::new(
        Arc::clone(cluster),
        Arc::clone(store),
        Arc::clone(settings),
        Arc::clone(shown),
    );
    let reader = reader::Reader {
        cluster: Arc::clone(cluster),
        store: Arc::clone(store),
        settings: Arc::clone(settings),
        shown: Arc::clone(shown),
    };
    let monitor = crate::recoverability::monitor::run(
        Arc::clone(cluster) as _,
        Arc::clone(store),
        Arc::clone(shown),
    );
    let monitor = shutdown::unless(shutdown::requested(stopped.clone()), monitor);
    [
        keeper.start(stopped),
        reader.start(stopped),
        tokio::spawn(monitor),
    ]
}
