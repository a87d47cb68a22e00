//! An operator has paused processing.

use std::sync::Arc;

use skep_partition::admission::{FlowControl, NodeResources};
use skep_partition::{Receiver, Refusal, inbox};
use skep_protocol::{
    BatchOperationChunkIntent, BatchOperationCreationIntent,
    BatchOperationLifecycleManagementIntent as Lifecycle, Command, Key, values,
};

use crate::support::Place;

/// A leader that has deployed a process with one task.
fn leader() -> (Place, Arc<NodeResources>, Receiver) {
    let limits = FlowControl::default();
    let node = Arc::clone(&limits.node);
    let (inbox, receiver) = inbox(limits);
    let mut place = Place::new(&[]);
    place.replica.set_admission(Arc::clone(&inbox.admission));
    place.lead();
    place.deploy_task();
    (place, node, receiver)
}

#[test]
fn a_batch_operation_waits_until_processing_resumes() {
    let (mut place, node, _receiver) = leader();
    let instance = place.create();
    let creation = values::BatchOperationCreation {
        batch_operation_type: values::BatchOperationType::CancelProcessInstance.into(),
        entity_filter: "{}".to_owned(),
        ..Default::default()
    };
    let creation = Command::new(Key::NONE, BatchOperationCreationIntent::Create, creation);
    let operation = place.ask(creation).unwrap().key;
    let control = |place: &mut Place, intent: Lifecycle| {
        let value = values::BatchOperationLifecycleManagement {
            batch_operation_key: operation.0,
            ..Default::default()
        };
        place.ask(Command::new(operation, intent, value)).unwrap();
    };
    control(&mut place, Lifecycle::Suspend);
    let chunk = values::BatchOperationChunk {
        batch_operation_key: operation.0,
        items: vec![values::BatchOperationItem {
            item_key: instance.0,
            process_instance_key: instance.0,
            ..Default::default()
        }],
        is_last: true,
        ..Default::default()
    };
    place.submit(Command::new(
        operation,
        BatchOperationChunkIntent::Create,
        chunk,
    ));
    place.settle();

    node.set_processing_paused(true);
    control(&mut place, Lifecycle::Resume);
    let entries = place.log.len();
    node.set_processing_paused(false);
    place.settle();
    assert!(place.log.len() > entries, "the item is executed only now");
    assert!(place.activate().is_empty());
}

#[test]
fn nothing_is_written_or_times_out_until_processing_resumes() {
    let (mut place, node, _receiver) = leader();
    place.create();
    assert_eq!(place.activate().len(), 1);

    node.set_processing_paused(true);
    let (entries, creation) = (place.log.len(), place.submit(Place::creation("{}")));
    place.now += 120_000;
    place.settle();
    assert_eq!(place.refusal(creation), Some(Refusal::Paused));
    assert_eq!(place.log.len(), entries);

    // Nothing else wakes the replica, and the overdue job must not make it spin.
    let wait = place.replica.wake_in().unwrap();
    assert!(wait > 0);
    node.set_processing_paused(false);
    place.now += wait;
    place.settle();
    assert!(place.log.len() > entries, "the job has timed out");
    assert_eq!(place.activate().len(), 1);
}
