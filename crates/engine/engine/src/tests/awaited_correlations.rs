//! Correlation with an answer on several partitions, with an unreliable network.

use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::{
    Command, Key, MessageCorrelationIntent, ProcessInstanceIntent, RecordValue, RejectionType,
    RequestId, ResponseResult, routing, values,
};

use super::correlation::{PARTITIONS, WAIT, assert_nothing_is_left, create, deploy, instances};
use super::world::World;
use crate::engine::Input;
use crate::tables::prefix;

/// Sends a message without waiting for the answer.
fn correlate(world: &mut World, key: &str, number: u64) {
    let value = values::MessageCorrelation {
        name: "m".to_owned(),
        correlation_key: key.to_owned(),
        ..Default::default()
    };
    let intent = MessageCorrelationIntent::Correlate;
    let request = RequestId {
        gateway: 2,
        request: number,
    };
    let input = Input::Client {
        command: Command::new(Key::NONE, intent, value),
        request: Some(request),
    };
    let partition = routing::message_partition(key, PARTITIONS).0;
    world.evaluate(partition, input);
}

/// The answers to these messages, by their number.
fn answers(world: &World) -> BTreeMap<u64, ResponseResult> {
    let mut answers = BTreeMap::new();
    for response in &world.responses {
        if response.request.gateway == 2 {
            let before = answers.insert(response.request.request, response.result.clone());
            assert!(before.is_none(), "{response:?} is a second answer");
        }
    }
    answers
}

fn receiver(answer: &ResponseResult) -> Option<Key> {
    match answer {
        Ok(event) => match &event.value {
            RecordValue::MessageCorrelation(value) => Some(Key(value.process_instance_key)),
            other => panic!("unexpected answer {other:?}"),
        },
        Err(rejection) => {
            assert_eq!(rejection.rejection_type, RejectionType::NotFound);
            None
        }
    }
}

#[test]
fn every_sender_gets_one_answer_that_is_true() {
    let mut refused = 0;
    for seed in 0..40 {
        let mut world = World::faulty(PARTITIONS, seed);
        deploy(&mut world, WAIT);
        let mut created = Vec::new();
        for number in 0..12 {
            let key = format!("key-{}", number % 3);
            let partition = number as u32 % PARTITIONS + 1;
            created.push((partition, create(&mut world, partition, &key)));
        }
        world.settle();
        for number in 1..=15 {
            correlate(&mut world, &format!("key-{}", number % 3), number);
            world.deliver((seed + number) as usize % 4);
            if number % 4 == 0 {
                // The message may be on its way to this instance.
                let (partition, instance) = created[(seed + number) as usize % created.len()];
                let cancel = Command::new(
                    instance,
                    ProcessInstanceIntent::Cancel,
                    values::ProcessInstance::default(),
                );
                let input = Input::Client {
                    command: cancel,
                    request: None,
                };
                world.evaluate(partition, input);
            }
        }
        world.settle();
        let answers = answers(&world);
        assert_eq!(answers.len(), 15, "seed {seed}");
        let receivers: Vec<Key> = answers.values().filter_map(receiver).collect();
        refused += answers.len() - receivers.len();
        let completed = instances(&world, ProcessInstanceIntent::ElementCompleted);
        assert_eq!(receivers.len(), completed.len(), "seed {seed}");
        assert_eq!(BTreeSet::from_iter(receivers), completed, "seed {seed}");
        for id in 1..=PARTITIONS {
            let left = world.content(id).count(prefix::AWAITED_CORRELATIONS);
            assert_eq!(left, 0, "seed {seed}");
        }
        let rest = instances(&world, ProcessInstanceIntent::ElementActivated);
        let ended = instances(&world, ProcessInstanceIntent::ElementTerminated).len();
        if completed.len() + ended == rest.len() {
            assert_nothing_is_left(&world, seed);
        }
    }
    assert!(refused > 0, "no message found nobody");
}
