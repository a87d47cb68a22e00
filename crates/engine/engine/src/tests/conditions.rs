//! Conditional start events on several partitions.

use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_protocol::{
    Command, ConditionalEvaluationIntent, DeploymentIntent, Key, RecordValue, values,
};

use super::world::World;

const PARTITIONS: u32 = 3;

#[test]
fn every_partition_evaluates_the_conditions_of_start_events() {
    let mut world = World::faulty(PARTITIONS, 1);
    let process = ProcessBuilder::new("p")
        .element("startEvent", "start", &conditional("=x > 10", ""))
        .end();
    let resource = values::DeploymentResource {
        resource_name: "process.bpmn".to_owned(),
        resource: process.xml().into_bytes(),
    };
    let deployment = values::Deployment {
        resources: vec![resource],
        is_readable: true,
        ..Default::default()
    };
    let create = Command::new(Key::NONE, DeploymentIntent::Create, deployment);
    world.client(1, create).unwrap();
    world.settle();
    for partition in 1..=PARTITIONS {
        for (variables, count) in [(r#"{"x":10}"#, 0), (r#"{"x":11}"#, 1)] {
            let asked = values::ConditionalEvaluation {
                process_definition_key: Key::NONE.0,
                variables: variables.to_owned(),
                started: Vec::new(),
            };
            let intent = ConditionalEvaluationIntent::Evaluate;
            let answer = world.client(partition, Command::new(Key::NONE, intent, asked));
            let RecordValue::ConditionalEvaluation(evaluated) = answer.unwrap().value else {
                panic!("an evaluation is answered with its result")
            };
            let started = evaluated.started.iter();
            let of = started.map(|one| Key(one.process_instance_key).partition());
            assert_eq!(of.collect::<Vec<_>>(), vec![i64::from(partition); count]);
        }
    }
}
