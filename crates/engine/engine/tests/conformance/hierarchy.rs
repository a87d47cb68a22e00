//! Roots and paths in records.

use std::collections::BTreeMap;

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{self, BpmnElementType, ProcessInstance};
use skep_protocol::{
    IncidentIntent, JobIntent, ProcessInstanceIntent, ProcessMessageSubscriptionIntent, Record,
    RecordType, RecordValue, SignalSubscriptionIntent, TimerIntent,
};

use crate::harness::Harness;
use crate::helpers::created;

const PATH_KEYS_MAX: usize = 128;

/// Compares the hierarchy of every event with what a reader of all earlier events knows.
pub fn check(records: &[Record]) {
    let mut elements = BTreeMap::new();
    let mut roots = BTreeMap::new();
    for record in records
        .iter()
        .filter(|it| it.record_type == RecordType::Event)
    {
        let Some((instance, mut element)) = record.value.instance_keys() else {
            continue;
        };
        if let (RecordValue::ProcessInstance(value), true) = (&record.value, record.needs_path()) {
            element = record.key;
            elements.insert(element.0, value);
            let root = match value.parent_process_instance_key {
                -1 => Some(instance),
                parent => roots.get(&parent).copied(),
            };
            roots.extend(root.map(|root| (instance.0, root)));
        }
        // The other partition's answer can come after the end of the instance.
        let is_late = record.intent == ProcessMessageSubscriptionIntent::Deleted.into();
        match (record.root_process_instance_key(), roots.get(&instance.0)) {
            (Some(found), Some(root)) => assert_eq!(found, *root, "{record:?}"),
            (None, _) => assert!(is_late || instance.0 <= 0, "no root: {record:?}"),
            (Some(_), None) => {}
        }
        if record.needs_path()
            && let Some(expected) = ancestors(&elements, element.0)
        {
            let path = record.path();
            let found = path.iter().flat_map(|entry| {
                let keys = entry.element_instance_keys.iter();
                keys.map(|key| (*key, entry.process_definition_key))
            });
            assert_eq!(found.collect::<Vec<_>>(), expected, "{record:?}");
        }
    }
}

/// The keys from the root to an element instance, with their definitions; `None` if the test has
/// dropped their records.
fn ancestors(elements: &BTreeMap<i64, &ProcessInstance>, mut key: i64) -> Option<Vec<(i64, i64)>> {
    let mut found = Vec::new();
    while key > 0 {
        if found.len() == PATH_KEYS_MAX {
            return Some(Vec::new());
        }
        let value = elements.get(&key)?;
        found.push((key, value.process_definition_key));
        key = match value.flow_scope_key {
            -1 => value.parent_element_instance_key,
            scope => scope,
        };
    }
    found.reverse();
    Some(found)
}

fn call(process: ProcessBuilder, id: &str, called: &str) -> ProcessBuilder {
    let called = format!(r#"<zeebe:calledElement processId="{called}"/>"#);
    process.element("callActivity", id, "").extension(&called)
}

fn leaf() -> ProcessBuilder {
    ProcessBuilder::new("leaf")
        .start()
        .service_task("task", "work")
        .end()
}

#[test]
fn incident_has_the_path_through_calls_and_scopes() {
    let mut harness = Harness::with(&leaf().xml());
    let middle = ProcessBuilder::new("middle").start().sub_process("scope");
    harness.deploy(&call(middle.start(), "c", "leaf").leave().xml());
    let top = call(ProcessBuilder::new("top").start(), "b", "middle");
    harness.deploy(&call(top, "a", "leaf").xml());
    let root = harness.create("top", r#"{"x":1}"#);
    let job = harness.job("work");
    harness
        .report(job, JobIntent::Fail, values::Job::default())
        .unwrap();

    let incident = harness.events(IncidentIntent::Created)[0];
    assert_eq!(incident.root_process_instance_key(), Some(root));
    let keys = |ids: &[&str]| ids.iter().map(|id| harness.key_of(id).0).collect();
    let path = incident.path().into_owned().into_iter();
    let path: Vec<_> = path
        .map(|it| (it.element_instance_keys, it.calling_element))
        .collect();
    let expected: [(Vec<i64>, _); 3] = [
        (keys(&["top", "b"]), Some(1)),
        (keys(&["middle", "scope", "c"]), Some(0)),
        (keys(&["leaf", "task"]), None),
    ];
    assert_eq!(path, expected);
    harness.cancel(root).unwrap();
    harness.assert_clean();
}

#[test]
fn jobs_timers_and_subscriptions_name_their_element_type_and_process() {
    let process = leaf()
        .timer_boundary("late", "task", "timeDuration", "PT1H")
        .definitions(r#"<bpmn:signal id="s" name="s"/>"#)
        .boundary(
            "stop",
            "task",
            r#"<bpmn:signalEventDefinition signalRef="s"/>"#,
        );
    let mut harness = Harness::with(&process.xml());
    let root = harness.create("leaf", "{}");
    let timer = harness.events(TimerIntent::Created)[0];
    let signal = harness.events(SignalSubscriptionIntent::Created)[0];
    let job = harness.events(JobIntent::Created)[0];
    let (task, event) = (BpmnElementType::ServiceTask, BpmnElementType::BoundaryEvent);
    for (record, element_type) in [(job, task), (timer, event), (signal, event)] {
        assert_eq!(record.root_process_instance_key(), Some(root));
        assert_eq!(record.hierarchy.element_type(), element_type);
    }
    let details = |record: &Record| record.hierarchy.details.clone().unwrap();
    assert_eq!(details(timer).bpmn_process_id, "leaf");
    assert_eq!(details(signal).process_instance_key, root.0);
}

#[test]
fn uncalled_instance_stores_a_few_bytes_for_its_job_and_variable() {
    let mut harness = Harness::with(&leaf().xml());
    harness.create("leaf", r#"{"x":1}"#);
    harness.work("work", "{}");
    let bytes = harness.records.iter().map(|it| it.hierarchy.field_bytes());
    assert_eq!(bytes.filter(|it| *it > 0).collect::<Vec<_>>(), [5, 7, 7]);
    harness.assert_clean();
}

#[test]
fn deep_recursion_keeps_its_root_and_omits_long_paths() {
    let process = ProcessBuilder::new("p").start().exclusive_gateway("more");
    let process = call(process.condition("=n < 70"), "again", "=id")
        .input("=n + 1", "n")
        .move_to("more")
        .default_flow()
        .end();
    let (harness, _) = created(&process, r#"{"n":0,"id":"p"}"#);
    let events = harness.events(ProcessInstanceIntent::ElementActivating);
    let depths: Vec<_> = events.iter().map(|it| it.path().len()).collect();
    assert_eq!(depths.iter().max(), Some(&(PATH_KEYS_MAX / 2)));
    assert_eq!(depths.last(), Some(&0));
    harness.assert_clean();
}
