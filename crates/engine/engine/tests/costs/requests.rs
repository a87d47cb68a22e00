//! Single requests that affect very many entities.

use std::panic::{AssertUnwindSafe, catch_unwind};

use skep_bpmn::shapes::large as processes;
use skep_engine::Outcome;
use skep_protocol::{
    Command, Key, ProcessInstanceIntent, ProcessInstanceMigrationIntent,
    ProcessInstanceModificationIntent, RecordValue, SignalIntent, VariableDocumentIntent, values,
};
use skep_state::LimitExceeded;

use crate::counted::take_steps;
use crate::partition::{Counts, Partition};
use crate::{assert_in_proportion, assert_short, create};

fn modify(
    partition: &mut Partition,
    instance: Key,
    activated: usize,
    terminated: &[Key],
) -> Outcome {
    let activate = values::ActivateInstruction {
        element_id: "task".to_owned(),
        ..Default::default()
    };
    let terminate = terminated.iter().map(|key| values::TerminateInstruction {
        element_instance_key: key.0,
    });
    let modification = values::ProcessInstanceModification {
        process_instance_key: instance.0,
        activate_instructions: vec![activate; activated],
        terminate_instructions: terminate.collect(),
        ..Default::default()
    };
    let intent = ProcessInstanceModificationIntent::Modify;
    let outcome = partition.send(Command::new(instance, intent, modification));
    let answer = &outcome.responses[0].result;
    assert!(answer.is_ok(), "{answer:?}");
    outcome
}

#[test]
fn a_modification_costs_the_same_for_each_of_many_elements() {
    let process = |_| processes::task();
    assert_in_proportion(&process, &|partition, size| {
        let instance = partition.create("p", "{}");
        let outcome = modify(partition, instance, size, &[]);
        let begun = outcome.records.iter().filter(|record| {
            record.intent == ProcessInstanceIntent::ElementActivating.into()
                && matches!(record.value, RecordValue::ProcessInstance(_))
        });
        let begun: Vec<Key> = begun.map(|record| record.key).collect();
        assert_eq!(begun.len(), size);
        modify(partition, instance, 1, &begun);
    });
}

#[test]
fn a_migration_costs_the_same_for_each_of_many_elements() {
    let process = |_| processes::repeated("serviceTask", false, false);
    assert_in_proportion(&process, &|partition, size| {
        let instance = create(partition, size);
        let next = process(0) + "\n";
        let deployed = partition.deploy(&[("p.bpmn", &next)]);
        let migration = values::ProcessInstanceMigration {
            process_instance_key: instance.0,
            target_process_definition_key: deployed.processes[0].process_definition_key,
            mapping_instructions: vec![values::MappingInstruction {
                source_element_id: "each".to_owned(),
                target_element_id: "each".to_owned(),
            }],
            renews: false,
        };
        let intent = ProcessInstanceMigrationIntent::Migrate;
        let outcome = partition.send(Command::new(instance, intent, migration));
        let answer = &outcome.responses[0].result;
        assert!(answer.is_ok(), "{answer:?}");
    });
}

#[test]
fn a_signal_costs_the_same_for_each_of_many_that_wait() {
    let process = |_| processes::signalled();
    let counts = assert_in_proportion(&process, &|partition, size| {
        (0..size).for_each(|_| {
            partition.create("p", "{}");
        });
        let signal = values::Signal {
            signal_name: "go".to_owned(),
            ..Default::default()
        };
        partition.send(Command::new(Key::NONE, SignalIntent::Broadcast, signal));
        assert_eq!(partition.counts.completed, size as u64);
    });
    assert_short(counts);
}

fn set(partition: &mut Partition, instance: Key, variables: &str) {
    let document = values::VariableDocument {
        scope_key: instance.0,
        local: true,
        variables: variables.to_owned(),
    };
    let intent = VariableDocumentIntent::Update;
    let outcome = partition.send(Command::new(Key::NONE, intent, document));
    assert!(outcome.responses[0].result.is_ok());
}

#[test]
fn a_change_costs_the_same_for_each_of_many_conditions() {
    let process = |_| processes::conditional();
    let counts = assert_in_proportion(&process, &|partition, size| {
        let instance = create(partition, size);
        set(partition, instance, r#"{"go":true}"#);
        assert_eq!(partition.counts.completed, 1);
    });
    assert_short(counts);
}

#[test]
fn conditions_that_do_not_read_a_changed_variable_cost_nothing() {
    let steps = |size: usize, variables: &str| {
        let mut partition = Partition::new();
        partition.deploy(&[("p.bpmn", &processes::conditional())]);
        let instance = create(&mut partition, size);
        partition.counts = Counts::default();
        set(&mut partition, instance, variables);
        partition.counts.steps
    };
    for variables in [r#"{"n":1}"#, r#"{"other":1}"#] {
        assert_eq!(steps(10, variables), steps(1_000, variables), "{variables}");
    }
    assert!(steps(10, r#"{"go":1}"#) < steps(1_000, r#"{"go":1}"#));
}

#[test]
fn too_many_variables_are_refused_before_the_first_is_set() {
    let mut partition = Partition::new();
    partition.deploy(&[("p.bpmn", &processes::pass_through())]);
    let variables = |count: usize| {
        let each = (0..count).map(|name| format!("\"{name:x}\":0"));
        format!("{{{}}}", each.collect::<Vec<_>>().join(","))
    };
    partition.create("p", &variables(125_000));
    assert_eq!(partition.counts.completed, 1);
    take_steps();
    let refused = catch_unwind(AssertUnwindSafe(|| {
        partition.create("p", &variables(160_000))
    }));
    let limit = LimitExceeded::from_panic(&*refused.unwrap_err());
    assert_eq!(limit, Some(LimitExceeded::Evaluation));
    assert!(take_steps() < 100);
}
