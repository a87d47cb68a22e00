//! A process instance with very many elements that is suspended and resumed.

use skep_bpmn::shapes::large as processes;
use skep_protocol::{Command, Key, ProcessInstanceIntent, values};

use crate::partition::Partition;
use crate::{assert_in_proportion, assert_short, create};

fn command(partition: &mut Partition, instance: Key, intent: ProcessInstanceIntent) {
    let value = values::ProcessInstance::default();
    let outcome = partition.send(Command::new(instance, intent, value));
    let answer = &outcome.responses[0].result;
    assert!(answer.is_ok(), "{answer:?}");
}

#[test]
fn a_suspension_costs_the_same_for_each_of_many_tasks() {
    let process = |_| processes::repeated("serviceTask", false, false);
    let counts = assert_in_proportion(&process, &|partition, size| {
        let instance = create(partition, size);
        command(partition, instance, ProcessInstanceIntent::Suspend);
        assert!(!partition.work(1), "the tasks wait");
        command(partition, instance, ProcessInstanceIntent::Resume);
        assert!(partition.work(1));
        command(partition, instance, ProcessInstanceIntent::Suspend);
        partition.cancel(instance);
    });
    assert_short(counts);
}

#[test]
fn a_suspension_costs_the_same_among_many_instances() {
    let process = |_| processes::task();
    assert_in_proportion(&process, &|partition, size| {
        let instances: Vec<Key> = (0..size).map(|_| partition.create("p", "{}")).collect();
        for intent in [
            ProcessInstanceIntent::Suspend,
            ProcessInstanceIntent::Resume,
        ] {
            for &instance in &instances {
                command(partition, instance, intent);
            }
        }
        assert!(partition.work(1));
    });
}
