//! What an in-place restore needs of the broker that it runs on.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::orders::{Check, Order, Report};
use skep_admin::{PreviousData, Reply, Selection};
use skep_backup::Cancel;
use skep_data_dir::{Incarnation, Switch};

use crate::identity::Keeper;
use crate::in_place::part::Participation;
use crate::in_place::read::Read;

/// What a restore reads from the store besides its restore point.
#[derive(Clone, Copy, Default)]
pub struct FromStore {
    /// The newest users and rights.
    pub identity: bool,
    /// The later erasures and versions.
    pub facts: bool,
}

/// A broker.
pub struct Host {
    /// Its node id.
    pub id: u32,
    /// Its part in a restore, which also decides whether identity may change.
    pub participation: Participation,
    /// Identifies its release. A restore needs the same on all brokers.
    pub release: String,
    /// Its clock.
    pub clock: Arc<dyn Clock>,
    /// The other brokers.
    pub peers: Arc<dyn Peers>,
    /// Its data directory.
    pub disk: Arc<dyn Disk>,
    /// Carries identity and other facts over a switch; `None` for data that has none.
    pub identity: Option<Arc<Keeper>>,
}

/// Time and background tasks.
pub trait Clock: Send + Sync {
    /// Epoch milliseconds. They only name a restore.
    fn now_ms(&self) -> i64;

    /// Completes after this time.
    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()>;

    /// Runs a task until it ends or the broker stops.
    fn spawn(&self, task: BoxFuture<'static, ()>);
}

/// The system's time and the current tokio runtime.
pub struct SystemClock;

impl Clock for SystemClock {
    fn now_ms(&self) -> i64 {
        skep_system::clock::now_ms().cast_signed()
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(time))
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }
}

/// The other brokers. Only brokers with the same incarnation connect.
pub trait Peers: Send + Sync {
    /// The members of the cluster, including this broker.
    fn members(&self) -> Vec<u32>;

    /// The id of the change of the layout that is in progress.
    fn change(&self) -> Option<u64> {
        None
    }

    /// Whether this broker is connected to another.
    fn is_connected(&self, broker: u32) -> bool;

    /// Whether the latest handshake with some broker failed because it has this incarnation.
    fn has_refused(&self, incarnation: Incarnation) -> bool;

    /// Whether another site has taken over, or is about to.
    fn is_fenced(&self) -> bool {
        false
    }

    /// Sends an order, with a timeout. After a `Transport` error it may have been executed.
    fn send(&self, broker: u32, order: Order) -> BoxFuture<'_, Reply<Report>>;
}

/// The data directory, and the backup store that fills it. Completed changes are durable.
pub trait Disk: Send + Sync {
    /// Reads the switch record.
    fn switch(&self) -> BoxFuture<'_, Reply<Option<Switch>>>;

    /// Writes the switch record, or removes it.
    fn record(&self, switch: Option<Switch>) -> BoxFuture<'_, Reply<()>>;

    /// Resolves a selection, and checks that it could be restored.
    fn check(&self, selection: Selection, from_store: FromStore) -> BoxFuture<'_, Reply<Check>>;

    /// Restores beside the data. The same selection and id give the same incarnation everywhere.
    /// The flag says whether to keep the newest identity in the store.
    fn prepare(
        &self,
        selection: (Selection, bool),
        id: String,
        read: Arc<Read>,
        cancel: Cancel,
    ) -> BoxFuture<'_, Reply<Incarnation>>;

    /// Removes prepared data.
    fn drop_prepared(&self) -> BoxFuture<'_, Reply<()>>;

    /// Exchanges the data for a committed switch. No partition may be running.
    fn complete(&self, switch: Switch) -> BoxFuture<'_, Reply<()>>;

    /// The data that restores have replaced, oldest first.
    fn previous(&self) -> BoxFuture<'_, Reply<Vec<PreviousData>>>;

    /// The incarnation of the data that a restore replaced, if that is kept. Fails if the cluster
    /// cannot return to it.
    fn incarnation_before(&self, id: String) -> BoxFuture<'_, Reply<Option<Incarnation>>>;

    /// Deletes the data that a restore replaced, if that is kept.
    fn discard(&self, id: String) -> BoxFuture<'_, Reply<()>>;
}
