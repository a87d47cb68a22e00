//! Finds process instances in a backup store, and restores them into a running cluster.
//!
//! **Invariants**
//! - Without a requested point, each instance is read just before its own end. An older state is
//!   used only where there is no log archive, and the report says so.
//! - A [`Plan`] changes nothing. Executing it sends exactly the content that was previewed.
//! - The partitions remember restored instances, so an interrupted run can be repeated.
//! - An instance that cannot be restored stops no other, and is reported with the reason.

mod at_point;
mod before_end;
mod causes;
mod cluster;
mod comparison;
mod documents;
mod inputs;
mod jobs;
mod limits;
mod messages;
mod plan;
pub mod rewind;
mod run;
mod select;
mod side_work;

use std::sync::Arc;

use skep_admin::instances::{Filter, Mode, Selection};
use skep_backup::{Cancel, RestoreError};
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_protocol::Tenant;
use skep_protocol::access::Rights;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

pub(crate) use self::cluster::current_of;
pub use self::cluster::{Cluster, Refusal, Submission, Submitted, condition_of_json};
pub use self::jobs::Jobs;
pub use self::limits::Limits;
pub use self::plan::Plan;
use crate::past::{PastError, Reader};

/// A backup store and the cluster that it belongs to.
#[derive(Clone)]
pub struct Restorer {
    /// It is only read.
    pub store: BlobRef,
    /// Needed for restoring, and for filters on the current state.
    pub cluster: Arc<dyn Cluster>,
    /// The configuration of a broker.
    pub config: Arc<BrokerConfig>,
    /// The size of a run.
    pub limits: Limits,
    /// Instances that these rights do not allow to read do not exist for a run.
    pub rights: Option<Arc<Rights>>,
}

/// Stops the reading thread when its result is no longer awaited.
struct CancelOnDrop(Cancel);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

impl Restorer {
    /// Reads the selected instances and, except in [`Mode::Find`], checks them with dry runs.
    pub async fn plan(&self, selection: Selection) -> Result<Plan, PastError> {
        validate(&selection)?;
        self.read(selection.timeline, move |restorer, reader| {
            select::plan(restorer, reader, &selection)
        })
        .await
    }

    /// Reads the store on a thread of its own.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        timeline: Option<u32>,
        read: impl FnOnce(&Restorer, &Reader) -> Result<T, PastError> + Send + 'static,
    ) -> Result<T, PastError> {
        let (restorer, runtime) = (self.clone(), Handle::current());
        let cancel = CancelOnDrop(Cancel::new());
        let partitions = self.config.partitions_count();
        let mut reader = Reader::new(
            Arc::clone(&self.store),
            partitions,
            runtime,
            cancel.0.clone(),
        );
        reader.timeline = timeline;
        let (sender, result) = oneshot::channel();
        let thread = std::thread::Builder::new().name("past-instances".to_owned());
        let failed =
            |error: String| RestoreError::Internal(format!("reading the backup failed: {error}"));
        thread
            .spawn(move || drop(sender.send(read(&restorer, &reader))))
            .map_err(|error| failed(error.to_string()))?;
        result.await.map_err(|error| failed(error.to_string()))?
    }
}

/// Checks a selection without reading anything.
fn validate(selection: &Selection) -> Result<(), PastError> {
    let keys = &selection.process_instance_keys;
    if let Some(id) = &selection.filter.tenant_id {
        Tenant::parse(id).map_err(|error| PastError::Invalid(error.to_string()))?;
    }
    let problem = if selection.filter.tenant_id.as_deref() == Some("") {
        "the tenant id is empty"
    } else if keys.iter().any(|key| key.0 <= 0) {
        "process instance keys must be positive"
    } else if selection.with_inputs && selection.timeline.is_some() && selection.at.is_some() {
        "the inputs of a timeline are those at its end; leave out --at or --with-inputs"
    } else if selection.mode == Mode::Find {
        return select::parse_at(selection).map(drop);
    } else if keys.is_empty()
        && selection.filter == Filter::default()
        && !select::has_only_inputs(selection)
    {
        "select instances by keys or by a filter. The process id '*' selects all"
    } else if selection.limit.is_some() {
        "a limit applies only to mode FIND"
    } else {
        return select::parse_at(selection).map(drop);
    };
    Err(PastError::Invalid(problem.to_owned()))
}
