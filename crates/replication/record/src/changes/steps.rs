//! Advances the change in a record. Every function can be applied again to its own result.

use skep_admin::layout::{Layout, Learner};
use skep_admin::record::ClusterRecord;
use skep_admin::scaling::{Change, FinishedChange, Operation, Plan};

use crate::limits::FINISHED_CHANGES_MAX;

/// Identifies one step of one change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct StepId {
    change: u64,
    index: usize,
}

impl StepId {
    /// The current step of a change.
    pub fn of(change: &Change) -> StepId {
        StepId {
            change: change.id,
            index: change.completed,
        }
    }
}

/// Starts a plan, unless the record has changed since it was made. A forced plan replaces the
/// running change, and takes its brokers out of the layout at once.
pub fn start(record: &mut ClusterRecord, plan: &Plan, now_ms: u64) {
    let is_forced = plan.operations.iter().any(is_forced_removal);
    let is_known = record.change.iter().any(|it| it.id >= plan.id)
        || record.finished_changes.iter().any(|it| it.id >= plan.id);
    if is_known || record.layout() != plan.current || record.change.is_some() && !is_forced {
        return;
    }
    if let Some(replaced) = &mut record.change {
        replaced.is_cancelled = true;
        finish(record, now_ms);
    }
    let mut change = Change {
        id: plan.id,
        started_at_ms: now_ms,
        operations: plan.operations.clone(),
        completed: 0,
        has_begun: false,
        is_cancelled: false,
        replication_factor: plan.expected.replication_factor,
    };
    if is_forced {
        edit_layout(record, |layout| apply_forced(layout, &plan.operations));
        change.completed = plan.operations.partition_point(is_forced_removal);
    }
    record.change = Some(change);
    finish_if_done(record, now_ms);
}

fn is_forced_removal(operation: &Operation) -> bool {
    matches!(operation, Operation::BrokerForceRemove { .. })
}

/// The part of a forced plan that does not wait for its step.
pub(super) fn apply_forced(layout: &mut Layout, operations: &[Operation]) {
    layout.learner = None;
    for operation in operations {
        if let Operation::BrokerForceRemove { .. } | Operation::PartitionForceReconfigure { .. } =
            operation
        {
            apply(layout, operation);
        }
    }
    // Only a partition that was being bootstrapped can be left without a voter.
    let brokers = &layout.brokers;
    let has_voter = |voters: &mut Vec<u32>| voters.iter().any(|it| brokers.contains(it));
    layout.placement.retain(|_, voters| has_voter(voters));
}

/// Records that a step has begun, and lets its new replicas start.
pub fn begin(record: &mut ClusterRecord, step: StepId) {
    let Some(change) = current(record, step).filter(|it| !it.has_begun) else {
        return;
    };
    change.has_begun = true;
    let operation = change.current().cloned();
    edit_layout(record, |layout| match operation {
        Some(Operation::PartitionJoin {
            partition, broker, ..
        }) => layout.learner = Some(Learner { partition, broker }),
        Some(Operation::PartitionBootstrap { partition, brokers }) => {
            layout.placement.insert(partition, brokers);
        }
        _ => {}
    });
}

/// Records the result of a step.
pub fn complete(record: &mut ClusterRecord, step: StepId, now_ms: u64) {
    let Some(change) = current(record, step) else {
        return;
    };
    let operation = change.current().cloned();
    (change.completed, change.has_begun) = (change.completed + 1, false);
    edit_layout(record, |layout| {
        operation.inspect(|it| apply(layout, it));
    });
    finish_if_done(record, now_ms);
}

/// Records that the join or leave of a cancelled change was undone.
pub fn abort(record: &mut ClusterRecord, step: StepId, now_ms: u64) {
    let Some(change) = current(record, step).filter(|it| it.is_cancelled) else {
        return;
    };
    change.has_begun = false;
    edit_layout(record, |layout| layout.learner = None);
    cancel(record, step.change, now_ms);
}

/// Leaves only the steps without which the layout would be inconsistent: one that has begun, the
/// forced ones, and those that make added partitions usable.
pub fn cancel(record: &mut ClusterRecord, id: u64, now_ms: u64) {
    let layout = record.layout();
    let Some(change) = record.change.as_mut().filter(|it| it.id == id) else {
        return;
    };
    let (first, placed) = (change.completed, layout.placement.len() as u32);
    let is_growing = placed > layout.routing.active_partitions;
    let (pending, has_begun) = (change.operations.split_off(first), change.has_begun);
    let mut is_shortened = false;
    for (index, mut operation) in pending.into_iter().enumerate() {
        let is_needed = match &mut operation {
            Operation::PartitionForceReconfigure { .. } => true,
            Operation::PartitionBootstrap { partition, .. } => *partition <= placed,
            Operation::StartPartitionScaleUp { count }
            | Operation::AwaitRedistribution { count }
            | Operation::UpdateRoutingState { count } => {
                *count = placed;
                is_growing
            }
            _ => index == 0 && has_begun,
        };
        // A join or leave that has begun is undone if possible.
        let is_undone = matches!(
            operation,
            Operation::PartitionJoin { .. } | Operation::PartitionLeave { .. }
        );
        is_shortened |= !is_needed || is_undone;
        change.operations.extend(is_needed.then_some(operation));
    }
    change.is_cancelled |= is_shortened;
    finish_if_done(record, now_ms);
}

/// The layout at the end of the running change.
pub fn expected_layout(record: &ClusterRecord) -> Layout {
    let mut layout = record.layout();
    let pending = record.change.iter();
    let pending = pending.flat_map(|it| it.operations.iter().skip(it.completed));
    pending.for_each(|operation| apply(&mut layout, operation));
    layout
}

fn current(record: &mut ClusterRecord, step: StepId) -> Option<&mut Change> {
    record.change.as_mut().filter(|it| StepId::of(it) == step)
}

fn edit_layout(record: &mut ClusterRecord, edit: impl FnOnce(&mut Layout)) {
    let mut layout = record.layout();
    edit(&mut layout);
    if layout != record.layout() {
        layout.version += 1;
        record.set_layout(layout);
    }
}

fn finish_if_done(record: &mut ClusterRecord, now_ms: u64) {
    if record.change.iter().any(|it| it.current().is_none()) {
        finish(record, now_ms);
    }
}

fn finish(record: &mut ClusterRecord, now_ms: u64) {
    let Some(change) = record.change.take() else {
        return;
    };
    edit_layout(record, |layout| {
        if !change.is_cancelled {
            layout.replication_factor = change.replication_factor;
        }
        layout.replication_factor = layout.replication_factor.min(layout.size());
    });
    let finished = &mut record.finished_changes;
    finished.push(FinishedChange {
        id: change.id,
        is_cancelled: change.is_cancelled,
        started_at_ms: change.started_at_ms,
        completed_at_ms: now_ms.max(change.started_at_ms),
    });
    finished.drain(..finished.len().saturating_sub(FINISHED_CHANGES_MAX));
}

/// The effect of a finished step.
pub(super) fn apply(layout: &mut Layout, operation: &Operation) {
    match *operation {
        Operation::BrokerAdd { broker } => drop(layout.brokers.insert(broker)),
        Operation::BrokerRemove { broker } | Operation::BrokerForceRemove { broker } => {
            layout.brokers.remove(&broker);
        }
        Operation::PartitionJoin {
            partition,
            broker,
            priority,
            ..
        }
        | Operation::PartitionReconfigurePriority {
            partition,
            broker,
            priority,
        } => {
            let voters = layout.placement.entry(partition).or_default();
            voters.retain(|voter| *voter != broker);
            let behind = priority.saturating_sub(1) as usize;
            voters.insert(voters.len().saturating_sub(behind), broker);
            layout.learner = None;
        }
        Operation::PartitionLeave { partition, broker } => {
            let voters = layout.placement.entry(partition).or_default();
            voters.retain(|voter| *voter != broker);
        }
        Operation::PartitionForceReconfigure {
            partition,
            ref brokers,
        } => drop(layout.placement.insert(partition, brokers.clone())),
        Operation::PartitionBootstrap {
            partition,
            ref brokers,
        } => {
            layout.placement.insert(partition, brokers.clone());
            layout.routing.partition_count = partition;
        }
        Operation::StartPartitionScaleUp { .. } | Operation::AwaitRedistribution { .. } => {}
        Operation::UpdateRoutingState { count } => layout.routing.active_partitions = count,
    }
}
