//! One record of every value type, with every field set.

#![allow(dead_code, reason = "each test uses a part")]

mod agents;
mod batch_operations;
mod cluster;
mod identity;
mod instances;
mod listeners;
mod resources;
mod waits;

use skep_protocol::values::*;
use skep_protocol::*;

fn text(text: &str) -> String {
    text.to_owned()
}

/// Sets the fields that most records leave empty.
fn set_rare_fields(value: &mut RecordValue) {
    match value {
        RecordValue::Message(Message { business_id, .. })
        | RecordValue::MessageCorrelation(MessageCorrelation { business_id, .. })
        | RecordValue::MessageSubscription(MessageSubscription { business_id, .. })
        | RecordValue::ProcessMessageSubscription(ProcessMessageSubscription {
            business_id, ..
        })
        | RecordValue::DecisionEvaluation(DecisionEvaluation { business_id, .. }) => {
            *business_id = text("order-7");
        }
        RecordValue::Job(job) => (job.priority, job.lease_token) = (5, text("lease")),
        RecordValue::ProcessInstanceModification(value) => {
            value.move_instructions = vec![MoveInstruction {
                source_element_id: text("pay"),
                target_element_id: text("ship"),
                ..MoveInstruction::default()
            }];
        }
        RecordValue::BatchOperationCreation(value) => {
            value.job_changes = Some(Box::new(Job {
                retries: 2,
                changed_attributes: vec![text("retries")],
                ..Job::default()
            }));
        }
        _ => {}
    }
}

/// Intents and values.
pub fn all() -> Vec<(Intent, RecordValue)> {
    let mut all = instances::all();
    all.extend(messages());
    all.extend(events());
    all.extend(resources::all());
    all.extend(batch_operations::all());
    all.extend(conditions());
    all.extend(cluster::all());
    all.extend(listeners::all());
    all.extend(agents::all());
    for (_, value) in &mut all {
        set_rare_fields(value);
    }
    let clock = Clock {
        time: 1_795_527_464_123,
        offset: 0,
    };
    let message = MessageBatch {
        message_keys: vec![3, 4],
    };
    all.push((ClockIntent::Pinned.into(), clock.into()));
    all.push((
        CheckpointIntent::Created.into(),
        Checkpoint {
            checkpoint_id: 7,
            checkpoint_position: 12,
            failure_reason: text("internal"),
            generation: 0,
            base: 0,
        }
        .into(),
    ));
    let expire = MessageBatchIntent::Expire.into();
    let buffered = BufferedCommand::new(Key(1), Key(9), expire, &message.into());
    all.push((BufferedCommandIntent::Buffered.into(), buffered.into()));
    let purge = Purge {
        change_id: 3,
        ..Purge::default()
    };
    all.push((PurgeIntent::Purged.into(), purge.into()));
    all.extend(identity::all());
    all.extend(waits::all());
    all
}

fn messages() -> Vec<(Intent, RecordValue)> {
    let message = Message {
        name: text("paid"),
        correlation_key: text("order-1"),
        message_id: text("m-1"),
        time_to_live: 60_000,
        deadline: 1_795_527_464_123,
        variables: text("{\"amount\":3}"),
        business_id: String::new(),
        is_queued: false,
        is_consumed: false,
        trace_parent: Some(Box::default()),
    };
    let subscription = MessageSubscription {
        process_instance_key: 1,
        element_instance_key: 2,
        bpmn_process_id: text("order"),
        message_name: text("paid"),
        correlation_key: text("order-1"),
        message_key: 3,
        variables: text("{\"amount\":3}"),
        interrupting: true,
        correlating: true,
        process_subscription_key: 4,
        is_awaited: true,
        business_id: String::new(),
        element: Some(Box::new(skep_protocol::values::CatchElement {
            id: "wait".to_owned(),
            element_type: BpmnElementType::ReceiveTask.into(),
            process_definition_key: 30,
            root_key: 21,
        })),
    };
    let process_subscription = ProcessMessageSubscription {
        process_instance_key: 1,
        element_instance_key: 2,
        bpmn_process_id: text("order"),
        message_name: text("paid"),
        correlation_key: text("order-1"),
        message_key: 3,
        variables: text("{\"amount\":3}"),
        interrupting: true,
        element_id: text("wait"),
        state: 1,
        subscription_partition: 2,
        is_awaited: true,
        business_id: String::new(),
        trace_parent: Some(Box::default()),
        is_redelivered: false,
    };
    let start = MessageStartEventSubscription {
        process_definition_key: 5,
        bpmn_process_id: text("order"),
        start_event_id: text("start"),
        message_name: text("paid"),
        process_instance_key: 6,
        correlation_key: text("order-1"),
        message_key: 3,
        variables: text("{\"amount\":3}"),
        business_id: None,
    };
    let request = MessageStartProcessInstanceRequest {
        message_key: 3,
        message_name: text("paid"),
        correlation_key: text("order-1"),
        business_id: text("customer-1"),
        process_definition_key: 5,
        bpmn_process_id: text("order"),
        start_event_id: text("start"),
        variables: text("{\"amount\":3}"),
        process_instance_key: 6,
        is_buffered: true,
        others_wait: true,
        trace_parent: Some(Box::default()),
    };
    let release = MessageStartCorrelationKeyLockRelease {
        process_instance_key: 6,
        bpmn_process_id: text("order"),
        correlation_key: text("order-1"),
        business_id: text("customer-1"),
        next_bpmn_process_id: text("orders"),
    };
    let timer = Timer {
        element_instance_key: 2,
        process_instance_key: 1,
        process_definition_key: 5,
        due_date: 1_795_527_464_123,
        target_element_id: text("later"),
        repetitions: 3,
        planned_date: None,
    };
    let correlation = MessageCorrelation {
        name: text("paid"),
        correlation_key: text("order-1"),
        variables: text("{\"amount\":3}"),
        message_key: 3,
        process_instance_key: 1,
        business_id: String::new(),
        trace_parent: Some(Box::default()),
    };
    let batch = MessageBatch {
        message_keys: vec![3, 4],
    };
    vec![
        (MessageIntent::Published.into(), message.into()),
        (MessageBatchIntent::Expire.into(), batch.into()),
        (
            MessageCorrelationIntent::Correlated.into(),
            correlation.into(),
        ),
        (
            MessageSubscriptionIntent::Correlating.into(),
            subscription.into(),
        ),
        (
            ProcessMessageSubscriptionIntent::Correlated.into(),
            process_subscription.into(),
        ),
        (
            MessageStartEventSubscriptionIntent::Correlated.into(),
            start.into(),
        ),
        (
            MessageStartProcessInstanceRequestIntent::Requested.into(),
            request.into(),
        ),
        (
            MessageStartCorrelationKeyLockReleaseIntent::Released.into(),
            release.into(),
        ),
        (TimerIntent::Created.into(), timer.into()),
    ]
}

fn conditions() -> Vec<(Intent, RecordValue)> {
    let subscription = ConditionalSubscription {
        element_instance_key: 2,
        process_instance_key: 1,
        process_definition_key: 5,
        bpmn_process_id: text("order"),
        catch_event_id: text("full"),
        condition: text("=level > 10"),
        variable_names: vec![text("level")],
        variable_events: vec![text("create"), text("update")],
        interrupting: true,
        element_type: BpmnElementType::IntermediateCatchEvent.into(),
        changes: Vec::new(),
        reached: 0,
        exceeds_limit: false,
    };
    let evaluation = ConditionalEvaluation {
        process_definition_key: 5,
        variables: text("{\"level\":12}"),
        started: vec![StartedInstance {
            process_definition_key: 5,
            process_instance_key: 1,
        }],
    };
    vec![
        (
            ConditionalSubscriptionIntent::Created.into(),
            subscription.into(),
        ),
        (
            ConditionalEvaluationIntent::Evaluated.into(),
            evaluation.into(),
        ),
    ]
}

fn events() -> Vec<(Intent, RecordValue)> {
    let escalation = Escalation {
        process_instance_key: 1,
        escalation_code: text("late"),
        throw_element_id: text("throw"),
        catch_element_id: text("catch"),
    };
    let signal = Signal {
        signal_name: text("alarm"),
        variables: text("{\"level\":9}"),
        is_distributed: true,
        up_to: 8,
        reached: 7,
        may_start: None,
        may_update: None,
    };
    let subscription = SignalSubscription {
        signal_name: text("alarm"),
        process_definition_key: 5,
        bpmn_process_id: text("order"),
        catch_event_id: text("catch"),
        catch_event_instance_key: 2,
    };
    let compensation = CompensationSubscription {
        process_instance_key: 1,
        process_definition_key: 5,
        compensable_activity_id: text("book"),
        compensable_activity_instance_key: 2,
        compensable_activity_scope_key: 3,
        throw_event_id: text("undo"),
        throw_event_instance_key: 4,
        compensation_handler_id: text("unbook"),
        compensation_handler_instance_key: 6,
        variables: text("{\"seat\":\"4A\"}"),
        enclosing: None,
    };
    vec![
        (EscalationIntent::Escalated.into(), escalation.into()),
        (SignalIntent::Broadcasted.into(), signal.into()),
        (
            SignalSubscriptionIntent::Created.into(),
            subscription.into(),
        ),
        (
            CompensationSubscriptionIntent::Triggered.into(),
            compensation.into(),
        ),
    ]
}
