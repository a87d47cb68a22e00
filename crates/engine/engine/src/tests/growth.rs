//! Partitions that are added while the cluster runs, with an unreliable network.

use skep_protocol::values::{self, IdentityKind};
use skep_protocol::*;
use skep_state::Txn;

use super::added_partition::{LISTENS, STARTS, added, table};
use super::correlation::{WAIT, create, instances};
use super::evaluate::Evaluator;
use super::world::{Partition, World};
use crate::limits::{PIECE_BYTES_MAX, PIECE_KEYS_MAX};
use crate::tables::{Scope, added_partition, growth, prefix, scope};

const DECISION: &str = r#"<definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="graph" name="graph" namespace="test">
<decision id="one" name="one"><literalExpression id="text"><text>1</text></literalExpression></decision></definitions>"#;

const CONDITIONAL: &str = r#"<bpmn:process id="conditional" isExecutable="true"><bpmn:startEvent id="start">
<bpmn:conditionalEventDefinition id="d"><bpmn:condition>=x</bpmn:condition></bpmn:conditionalEventDefinition></bpmn:startEvent></bpmn:process>
<bpmn:process id="sibling" isExecutable="true"><bpmn:startEvent id="none"/></bpmn:process>"#;

fn command(intent: impl Into<Intent>, value: impl Into<RecordValue>) -> Command {
    Command::new(Key::NONE, intent, value)
}

fn file(name: &str, content: &str) -> Command {
    let resource = values::DeploymentResource {
        resource_name: name.to_owned(),
        resource: content.into(),
    };
    let deployment = values::Deployment {
        resources: vec![resource],
        is_readable: true,
        ..Default::default()
    };
    command(DeploymentIntent::Create, deployment)
}

fn model(body: &str) -> Command {
    let xml = format!(
        r#"<bpmn:definitions xmlns:bpmn="http://www.omg.org/spec/BPMN/20100524/MODEL" xmlns:zeebe="http://camunda.org/schema/zeebe/1.0" id="definitions" targetNamespace="test">{body}</bpmn:definitions>"#
    );
    file("process.bpmn", &xml)
}

fn deletion(definition: Key) -> Command {
    let deletion = values::ResourceDeletion {
        resource_key: definition.0,
        can_drain: true,
        ..Default::default()
    };
    command(ResourceDeletionIntent::Delete, deletion)
}

fn signal() -> Command {
    let signal = values::Signal {
        signal_name: "alarm".to_owned(),
        ..Default::default()
    };
    command(SignalIntent::Broadcast, signal)
}

fn message(key: &str) -> Command {
    let message = values::Message {
        name: "m".to_owned(),
        correlation_key: key.to_owned(),
        variables: "{}".to_owned(),
        ..Default::default()
    };
    command(MessageIntent::Publish, message)
}

/// One change of each kind but deletions, with other names for each `round`.
fn changes(round: i64) -> Vec<Command> {
    let name = format!("name{round}");
    let variable = values::ClusterVariable {
        name: name.clone(),
        value: "1".to_owned(),
        ..Default::default()
    };
    let listener = values::GlobalListener {
        id: name.clone(),
        job_type: name.clone(),
        event_types: vec!["all".to_owned()],
        retries: 1,
        source: values::GlobalListenerSource::Api.into(),
        ..Default::default()
    };
    let configured = values::GlobalListenerBatch {
        task_listeners: vec![values::GlobalListener {
            id: format!("configured{round}"),
            source: values::GlobalListenerSource::Configuration.into(),
            ..listener.clone()
        }],
        ..Default::default()
    };
    let policy = values::RetryBackoff {
        job_type: name.clone(),
        initial_delay: 1,
        multiplier: 1.0,
        max_delay: 1,
        ..Default::default()
    };
    let pause = values::JobPause {
        job_type: name.clone(),
        ..Default::default()
    };
    let tenant = values::Identity {
        entries: vec![values::IdentityEntry {
            kind: IdentityKind::Tenant.into(),
            id: name.clone(),
            name: name.clone(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let mut protection = values::Identity::default();
    protection.head.protection = Some(values::Protection {
        brokers: 1 << round,
        ..Default::default()
    });
    let clock = values::Clock {
        time: 1_700_000_000_000 + round,
        offset: 0,
    };
    let own = Tenant::parse(&name).unwrap();
    vec![
        model(&format!("{STARTS}<!--{round}-->")),
        model(CONDITIONAL).in_tenant(own.clone()),
        file("one.dmn", DECISION).in_tenant(own.clone()),
        file("a.form", &format!(r#"{{"id":"{name}"}}"#)),
        command(ClusterVariableIntent::Create, variable),
        command(GlobalListenerIntent::Create, listener),
        command(GlobalListenerBatchIntent::Configure, configured),
        command(JobPauseIntent::Pause, pause).in_tenant(own.clone()),
        command(RetryBackoffIntent::Update, policy).in_tenant(own),
        command(IdentityIntent::Create, tenant),
        command(IdentityIntent::Protect, protection),
        command(ClockIntent::Pin, clock),
    ]
}

fn latest_process(world: &World) -> Key {
    let created = world.partition(1).keys(ProcessIntent::Created);
    *created.last().unwrap()
}

/// Two partitions with every kind of global state, and a deleted process with an instance on each.
fn furnished(seed: u64) -> World {
    let mut world = World::faulty(2, seed);
    world.client(1, model(WAIT)).unwrap();
    world.settle();
    create(&mut world, 1, "a");
    create(&mut world, 2, "b");
    world.client(1, deletion(latest_process(&world))).unwrap();
    world.settle();
    for change in changes(0) {
        world.client(1, change).unwrap();
    }
    world
}

/// Starts empty partitions, which are configured like the old ones.
fn bootstrap(world: &mut World, count: u32, message_partitions: u32) {
    let active = world.partitions.len() as u32;
    for id in active + 1..=count {
        let mut partition = Partition {
            content: Default::default(),
            records: Vec::new(),
            evaluator: Evaluator::spreading_messages(id, active, message_partitions),
        };
        for (key, value) in growth::awaiting_pairs() {
            partition.content.put(&key, value);
        }
        world.partitions.push(partition);
    }
}

fn scale_up(world: &mut World, count: u32) -> ResponseResult {
    let value = values::Scale {
        desired_partition_count: count,
        ..Default::default()
    };
    world.client(1, command(ScaleIntent::ScaleUp, value))
}

fn is_scaled(world: &mut World, count: u32) -> bool {
    scale_up(world, count).unwrap().intent == ScaleIntent::ScaledUp.into()
}

fn begin(world: &mut World, count: u32) {
    bootstrap(world, count, 2);
    assert!(!is_scaled(world, count));
}

/// Sends a change until it is no longer held back. Returns whether it was.
fn insist(world: &mut World, change: &Command) -> bool {
    for attempt in 0.. {
        let records = world.partition(1).records.len();
        let Err(rejection) = world.client(1, change.clone()) else {
            return attempt > 0;
        };
        assert_eq!(
            rejection.rejection_type,
            RejectionType::ResourceExhausted,
            "{rejection}"
        );
        assert_eq!(world.partition(1).records.len(), records);
        assert!(world.step(), "held back for ever");
    }
    unreachable!()
}

/// All partitions have what a restore would add, apart from the keys of start events.
fn assert_same_global_state(world: &World) {
    let expected = added(world.content(1));
    let with_own_keys = [
        prefix::MESSAGE_START_EVENTS,
        prefix::SIGNAL_SUBSCRIPTIONS,
        prefix::CONDITIONAL_START_EVENTS,
    ];
    for id in 2..=world.partitions.len() as u32 {
        assert!(!growth::is_awaiting(world.content(id)).unwrap());
        let found = added(world.content(id));
        for number in (0..u8::MAX).filter(|it| added_partition::is_taken(*it)) {
            let (found, expected) = (table(&found, number), table(&expected, number));
            match number {
                // It has the partition's last key.
                _ if number == prefix::PURGE || with_own_keys.contains(&number) => {
                    assert_eq!(found.len(), expected.len(), "table {number} of {id}");
                }
                _ => assert!(found == expected, "table {number} of {id}"),
            }
        }
    }
}

#[test]
fn the_copy_gives_what_a_restore_adds() {
    let mut world = furnished(1);
    let large = "x".repeat(PIECE_BYTES_MAX);
    for name in ["a.txt", "b.txt"] {
        world.client(1, file(name, &large)).unwrap();
    }
    begin(&mut world, 4);
    while world.step() {
        for id in [3, 4] {
            let waiting = crate::undelivered(world.content(1), PartitionId(id), 99).unwrap();
            let bytes = waiting.iter().map(|it| it.command.value.encoded_len());
            assert!(bytes.max() < Some(2 * PIECE_BYTES_MAX));
        }
    }
    assert!(is_scaled(&mut world, 4));
    let expected = added(world.content(1));
    let own = [prefix::CHANNELS, prefix::GROWTH];
    for number in (0..u8::MAX).filter(|number| !own.contains(number)) {
        for id in [3, 4] {
            let found = table(world.content(id), number);
            assert!(found == table(&expected, number), "table {number} of {id}");
        }
    }
    let pieces = world.partition(3).records.iter();
    let pieces = pieces.filter(|it| it.intent == ScaleIntent::StorePiece.into());
    let sizes = Vec::from_iter(pieces.map(|it| it.value.encoded_len()));
    assert!(sizes.len() == 3 && sizes.iter().all(|bytes| *bytes < 20));
}

#[test]
fn a_new_partition_writes_the_events_of_an_old_one() {
    let mut world = World::faulty(2, 2);
    for change in changes(0) {
        world.client(1, change).unwrap();
    }
    begin(&mut world, 3);
    world.settle();
    for intent in [
        Intent::from(ProcessIntent::Created),
        DecisionRequirementsIntent::Created.into(),
        DecisionIntent::Created.into(),
        FormIntent::Created.into(),
        ClusterVariableIntent::Created.into(),
        GlobalListenerIntent::Created.into(),
        RetryBackoffIntent::Updated.into(),
        JobPauseIntent::Paused.into(),
        MessageStartEventSubscriptionIntent::Created.into(),
        SignalSubscriptionIntent::Created.into(),
        ConditionalSubscriptionIntent::Created.into(),
    ] {
        let [old, new] = [2, 3].map(|id| world.partition(id).events(intent));
        assert!(!old.is_empty() && old.len() == new.len(), "{intent:?}");
        for event in old {
            let is_same = |it: &&Record| it.tenant == event.tenant && it.value == event.value;
            assert!(new.iter().any(is_same), "{event:?}");
        }
    }
}

#[test]
fn global_changes_at_any_point_of_the_copy_arrive_once() {
    let mut held_back = 0;
    for point in 0..24 {
        let mut world = furnished(point);
        // The directory then comes in a second piece.
        let large = file("a.txt", &"x".repeat(PIECE_BYTES_MAX));
        world.client(1, large).unwrap();
        world.settle();
        let deleted = world.partition(1).keys(ProcessIntent::Created)[1];
        begin(&mut world, 4);
        for _ in 0..point * 3 {
            world.step();
        }
        // The draining process leaves partition 1 meanwhile.
        let waiting = routing::message_partition("a", 2).0;
        world.client(waiting, message("a")).unwrap();
        let mut all = changes(1);
        all.push(deletion(deleted));
        let first = point as usize % all.len();
        all.rotate_left(first);
        for change in &all {
            held_back += usize::from(insist(&mut world, change));
            world.step();
        }
        world.settle();
        assert!(is_scaled(&mut world, 4));
        assert_same_global_state(&world);
        for id in [3, 4] {
            assert_eq!(world.partition(id).keys(FormIntent::Created).len(), 2);
        }
        let gone = world.partition(1).keys(ProcessIntent::FullyDeleted);
        assert_eq!(gone, [deleted]);
    }
    assert!((12..24).contains(&held_back), "{held_back}");
}

#[test]
fn a_purge_waits_for_the_growth_and_keeps_the_count() {
    let purge = command(PurgeIntent::Purge, values::Purge::default());
    for seed in 0..10 {
        let mut world = furnished(seed);
        world.settle();
        world.client(1, purge.clone()).unwrap();
        world.client(1, model(WAIT)).unwrap();
        begin(&mut world, 3);
        assert!(insist(&mut world, &purge));
        world.client(1, model(STARTS)).unwrap();
        world.settle();
        assert_same_global_state(&world);
        for partition in &world.partitions {
            assert_eq!(partition.content.count(prefix::PROCESSES), 1);
            let count = growth::partition_count(&partition.content).unwrap();
            assert_eq!(count, Some(3));
        }
    }
}

#[test]
fn a_restore_into_more_partitions_continues_the_copy() {
    for point in 0..15 {
        let mut before = furnished(point);
        before.settle();
        begin(&mut before, 3);
        for _ in 0..point * 3 {
            before.step();
        }
        let mut world = World::faulty(4, point);
        world.partitions[3].content = added(before.content(1));
        for (partition, former) in world.partitions.iter_mut().zip(before.partitions) {
            partition.content = former.content;
            partition.records = former.records;
        }
        for (id, partition) in (1..).zip(&mut world.partitions) {
            partition.evaluator = Evaluator::spreading_messages(id, 4, 2);
        }
        world.settle();
        assert_same_global_state(&world);
        assert!(is_scaled(&mut world, 4));
        begin(&mut world, 5);
        insist(&mut world, &model(LISTENS));
        world.settle();
        assert_same_global_state(&world);
    }
}

#[test]
fn signals_reach_a_new_partition_as_soon_as_it_serves() {
    for seed in 0..20 {
        let mut world = World::faulty(2, seed);
        world.client(1, model(LISTENS)).unwrap();
        world.client(1, model(STARTS)).unwrap();
        world.settle();
        begin(&mut world, 3);
        world.client(1, signal()).unwrap();
        while growth::is_awaiting(world.content(3)).unwrap() {
            world.step();
        }
        create(&mut world, 3, "any");
        world.client(2, signal()).unwrap();
        world.settle();
        world.client(3, signal()).unwrap();
        world.settle();
        // One start for each signal, and the instance that waited.
        let completed = instances(&world, ProcessInstanceIntent::ElementCompleted);
        assert_eq!(completed.len(), 4, "seed {seed}");
        for partition in &world.partitions {
            assert_eq!(partition.content.count(prefix::PENDING_DISTRIBUTIONS), 0);
        }
    }
}

#[test]
fn batch_operations_end_whenever_they_were_created() {
    let cancel = values::BatchOperationCreation {
        batch_operation_type: values::BatchOperationType::CancelProcessInstance.into(),
        entity_filter: "{}".to_owned(),
        ..Default::default()
    };
    let cancel = command(BatchOperationCreationIntent::Create, cancel);
    for point in 0..10 {
        let mut world = World::faulty(2, point);
        begin(&mut world, 3);
        for _ in 0..point {
            world.step();
        }
        let operation = world.client(2, cancel.clone()).unwrap().key;
        world.settle();
        let managed = values::BatchOperationLifecycleManagement {
            batch_operation_key: operation.0,
            ..Default::default()
        };
        use BatchOperationLifecycleManagementIntent as Lifecycle;
        for intent in [Lifecycle::Suspend, Lifecycle::Resume] {
            world.client(2, command(intent, managed.clone())).unwrap();
        }
        world.settle();
        for id in 1..=3 {
            let chunk = values::BatchOperationChunk {
                batch_operation_key: operation.0,
                is_last: true,
                ..Default::default()
            };
            let takes_part = world.content(id).count(prefix::BATCH_OPERATIONS) > 0;
            let found = world.client(id, command(BatchOperationChunkIntent::Create, chunk));
            assert_eq!(found.is_ok(), takes_part);
        }
        world.settle();
        assert_eq!(world.partition(2).keys(Lifecycle::Completed), [operation]);
    }
}

#[test]
fn messages_stay_on_the_old_partitions() {
    let mut world = World::faulty(2, 5);
    world.client(1, model(WAIT)).unwrap();
    begin(&mut world, 3);
    world.settle();
    for key in ["a", "b"] {
        create(&mut world, 3, key);
        world.settle();
        let right = routing::message_partition(key, 2).0;
        for id in 1..=3 {
            assert_eq!(world.client(id, message(key)).is_ok(), id == right);
        }
    }
    world.settle();
    let completed = instances(&world, ProcessInstanceIntent::ElementCompleted);
    assert_eq!(completed.len(), 2);
}

#[test]
fn one_growth_runs_at_a_time_and_repetitions_write_nothing() {
    let mut world = World::new(1, 0);
    assert!(is_scaled(&mut world, 1));
    assert!(scale_up(&mut world, u32::MAX).is_err());
    assert_eq!(world.content(1).count(prefix::GROWTH), 0);
    bootstrap(&mut world, 3, 1);
    assert!(!is_scaled(&mut world, 2));
    let records = world.partition(1).records.len();
    assert!(!is_scaled(&mut world, 2) && !is_scaled(&mut world, 3));
    assert_eq!(world.partition(1).records.len(), records);
    world.settle();
    assert!(growth::is_awaiting(world.content(3)).unwrap());
    assert!(is_scaled(&mut world, 2) && !is_scaled(&mut world, 3));
    world.settle();
    assert!(is_scaled(&mut world, 3));
    assert_same_global_state(&world);
}

#[test]
fn a_piece_ends_among_the_signal_subscriptions_of_instances() {
    let mut world = World::new(1, 0);
    let waiting = values::SignalSubscription {
        catch_event_instance_key: 7,
        ..Default::default()
    };
    let content = &mut world.partitions[0].content;
    for key in (1..=PIECE_KEYS_MAX as i64 + 1).map(Key) {
        crate::tables::signal_subscriptions::insert(content, &Tenant::default(), key, &waiting);
    }
    let first = added_partition::piece(content, &[]).unwrap();
    let second = added_partition::piece(content, &first.next.unwrap()).unwrap();
    assert!(first.pairs.is_empty() && second.pairs.is_empty() && second.next.is_none());
}

#[test]
fn instances_leave_the_global_tables_alone() {
    let mut world = World::new(1, 0);
    for change in changes(0) {
        assert!(change.intent.changes_global_state());
        world.client(1, change).unwrap();
    }
    let global = |world: &World| {
        let tables = (0..u8::MAX).filter(|it| scope(*it) == Some(Scope::Global));
        Vec::from_iter(tables.map(|it| table(world.content(1), it)))
    };
    let before = global(&world);
    world.client(1, signal()).unwrap();
    world.time += 7_200_000;
    world.settle();
    assert!(instances(&world, ProcessInstanceIntent::ElementCompleted).len() > 1);
    assert!(before == global(&world));
}
