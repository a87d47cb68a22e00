//! Hooks for the simulator.

use std::cell::Cell;

use skep_engine::{Context, Input};
use skep_protocol::{Batch, Epoch, Response, Sequence};

/// Deliberate faults that the simulator has to find.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Faults {
    /// Batches of earlier epochs are applied.
    pub fence_off: bool,
    /// Acknowledgements carry no checkpoint id.
    pub untagged_acknowledgement: bool,
    /// Answers are sent when a batch is proposed, not when it is applied.
    pub answer_early: bool,
    /// The answers of an empty batch do not wait for the batches before it.
    pub empty_batch_early: bool,
    /// Envelopes carry an old cut.
    pub outdated_cut: bool,
    /// Envelopes are taken before the cut that they carry.
    pub cut_after_envelope: bool,
    /// What comes from a partition without cuts is taken as if it had one.
    pub cut_unmarked: bool,
    /// A job type counts as drained although no waiter took its new job.
    pub drained_kept: bool,
    /// A waiter gets the jobs of all tenants.
    pub tenant_leak: bool,
    /// An added partition serves clients before it has its global state.
    pub stale_routing: bool,
}

/// A batch with the inputs that it was evaluated from.
#[derive(Debug, Clone)]
pub struct Evaluated {
    /// Inputs in order, each with its context.
    pub inputs: Vec<(Input, Context)>,
    /// The resulting batch.
    pub batch: Batch,
}

/// A batch that was not proposed, since it only answers.
#[derive(Debug, Clone)]
pub struct EmptyBatch {
    /// The last batch that was proposed before.
    pub after: (Epoch, Sequence),
    /// Inputs in order, each with its context.
    pub inputs: Vec<(Input, Context)>,
    /// The answers.
    pub responses: Vec<Response>,
}

/// The simulator's hooks into a replica.
#[derive(Debug, Default)]
pub struct Testkit {
    /// Deliberate faults.
    pub faults: Faults,
    /// Batches proposed since the last call that took them. Recorded only if the simulator asks
    /// for it, since a build of the whole workspace enables this feature in the broker too.
    pub evaluated: Option<Vec<Evaluated>>,
    /// Likewise, the batches that were not proposed.
    pub empty: Vec<EmptyBatch>,
    /// Replaces [`crate::limits::DUE_RECHECK_MS`].
    pub due_recheck_ms: Option<i64>,
}

thread_local! {
    pub(crate) static STALE_ROUTING: Cell<bool> = const { Cell::new(false) };
}

/// Plants [`Faults::stale_routing`] in every replica that runs on this thread.
pub fn plant_stale_routing(is_planted: bool) {
    STALE_ROUTING.set(is_planted);
}

impl Testkit {
    pub(crate) fn routes_stale(&self) -> bool {
        self.faults.stale_routing || STALE_ROUTING.get()
    }
}
