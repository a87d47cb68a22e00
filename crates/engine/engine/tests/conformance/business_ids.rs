//! Business ids that called instances get, that running instances get late, and that are unique.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{
    Command, JobIntent, Key, MessageIntent, ProcessInstanceBusinessIdIntent, ProcessInstanceIntent,
    RecordValue, RejectionType, ResponseResult, values,
};

use crate::given;
use crate::harness::Harness;
use crate::helpers::{latest, migrate, values_of};

fn one_task(id: &str) -> String {
    ProcessBuilder::new(id)
        .start()
        .service_task("task", "work")
        .service_task("next", "more")
        .end()
        .xml()
}

fn calling(business_id: &str) -> Harness {
    let element =
        format!(r#"<zeebe:calledElement processId="called" businessId="{business_id}"/>"#);
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(&element)
        .end();
    let mut harness = Harness::with(&one_task("called"));
    harness.deploy(&caller.xml());
    harness
}

fn named(business_id: &str, variables: &str) -> values::ProcessInstanceCreation {
    values::ProcessInstanceCreation {
        business_id: business_id.to_owned(),
        variables: variables.to_owned(),
        ..Default::default()
    }
}

fn create(harness: &mut Harness, business_id: &str) -> Result<Key, RejectionType> {
    match given::create(harness, named(business_id, "")) {
        Ok(answer) => match answer.value {
            RecordValue::ProcessInstanceCreation(created) => Ok(Key(created.process_instance_key)),
            other => panic!("unexpected answer {other:?}"),
        },
        Err(rejection) => Err(rejection.rejection_type),
    }
}

fn assign(harness: &mut Harness, instance: Key, business_id: &str) -> ResponseResult {
    let value = values::ProcessInstanceBusinessId {
        business_id: business_id.to_owned(),
        ..Default::default()
    };
    let intent = ProcessInstanceBusinessIdIntent::Assign;
    harness.ask(Command::new(instance, intent, value))
}

/// The business id of the only job of a type.
fn id_of_job(harness: &mut Harness, job_type: &str) -> String {
    harness.activate(job_type, 1)[0].1.business_id.clone()
}

#[test]
fn call_activity_gives_another_business_id_or_none() {
    for (given, expected) in [
        ("=kind + &quot;-1&quot;", "x-1"),
        ("fixed", "fixed"),
        ("", ""),
    ] {
        let mut harness = calling(given);
        given::create(&mut harness, named("order-7", r#"{"kind":"x"}"#)).unwrap();
        assert_eq!(id_of_job(&mut harness, "work"), expected);
    }
}

#[test]
fn business_id_of_a_call_that_is_no_text_is_an_incident() {
    let mut harness = calling("=kind");
    let instance = harness.create("p", r#"{"kind":1}"#);
    let (incident, _) = harness.incidents()[0].clone();
    assert!(!harness.happened("called ACTIVATING"));
    harness
        .set_variables(instance, r#"{"kind":"late"}"#, false)
        .unwrap();
    harness.resolve(incident).unwrap();
    assert_eq!(id_of_job(&mut harness, "work"), "late");
}

#[test]
fn business_id_that_comes_late_is_on_what_follows() {
    let mut harness = Harness::with(&one_task("p"));
    let instance = harness.create("p", "{}");
    assign(&mut harness, instance, "late").unwrap();
    assign(&mut harness, instance, "late").unwrap();
    let intent = ProcessInstanceBusinessIdIntent::Assigned;
    assert_eq!(
        harness.events(intent).len(),
        1,
        "the second time is nothing new"
    );
    assert_eq!(id_of_job(&mut harness, "work"), "", "it was there before");
    let job = harness.events(JobIntent::Created)[0].key;
    harness.complete(job, "{}").unwrap();
    assert_eq!(id_of_job(&mut harness, "more"), "late");
    let completed: Vec<values::ProcessInstance> =
        values_of(&harness, ProcessInstanceIntent::ElementCompleted);
    assert_eq!(completed.last().unwrap().business_id, "late");
}

#[test]
fn worker_gives_a_business_id_with_its_result() {
    let mut harness = Harness::with(&one_task("p"));
    harness.create("p", "{}");
    let job = harness.job("work");
    let value = |business_id: &str| values::Job {
        business_id: business_id.to_owned(),
        ..Default::default()
    };
    let long = "x".repeat(257);
    let refused = harness.report(job, JobIntent::Complete, value(&long));
    assert_eq!(
        refused.unwrap_err().rejection_type,
        RejectionType::InvalidArgument
    );
    assert!(!harness.happened("task COMPLETED"));
    harness
        .report(job, JobIntent::Complete, value("found"))
        .unwrap();
    assert_eq!(id_of_job(&mut harness, "more"), "found");
    let job = harness.events(JobIntent::Created)[1].key;
    let refused = harness.report(job, JobIntent::Complete, value("other"));
    assert_eq!(
        refused.unwrap_err().rejection_type,
        RejectionType::InvalidState
    );
    harness.complete(job, "{}").unwrap();
    harness.assert_clean();
}

#[test]
fn instance_that_cannot_get_a_business_id_is_left_alone() {
    let mut harness = calling("");
    let caller = harness.create("p", "{}");
    let called = harness.key_of("called");
    let task = harness.key_of("task");
    let long = "x".repeat(257);
    for (instance, id, expected) in [
        (called, "a", RejectionType::InvalidState),
        (task, "a", RejectionType::NotFound),
        (Key(3), "a", RejectionType::NotFound),
        (caller, "", RejectionType::InvalidArgument),
        (caller, &long, RejectionType::InvalidArgument),
    ] {
        let refused = assign(&mut harness, instance, id).unwrap_err();
        assert_eq!(refused.rejection_type, expected, "{}", refused.reason);
    }
    assign(&mut harness, caller, "a").unwrap();
    let refused = assign(&mut harness, caller, "b").unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::InvalidState);
}

#[test]
fn unique_business_id_is_free_after_its_instance() {
    let mut harness = Harness::with_unique_business_ids();
    harness.deploy(&one_task("p"));
    let first = create(&mut harness, "a").unwrap();
    assert_eq!(create(&mut harness, "a"), Err(RejectionType::AlreadyExists));
    create(&mut harness, "b").unwrap();
    create(&mut harness, "").unwrap();
    let late = create(&mut harness, "").unwrap();
    let refused = assign(&mut harness, late, "c").unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::InvalidState);
    harness.cancel(first).unwrap();
    create(&mut harness, "a").unwrap();
}

#[test]
fn migrated_instance_takes_its_business_id_along() {
    let mut harness = Harness::with_unique_business_ids();
    harness.deploy(&one_task("p"));
    let instance = create(&mut harness, "a").unwrap();
    harness.deploy(&one_task("other"));
    let target = latest(&harness);
    migrate(&mut harness, instance, target, &[("task", "task")]).unwrap();
    create(&mut harness, "a").unwrap();
    harness.cancel(instance).unwrap();
    let again = create(&mut harness, "a");
    assert_eq!(
        again,
        Err(RejectionType::AlreadyExists),
        "the other one runs"
    );
}

#[test]
fn called_instances_share_a_unique_business_id() {
    let mut harness = Harness::with_unique_business_ids();
    harness.deploy(&one_task("called"));
    let element = r#"<zeebe:calledElement processId="called"/>"#;
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(element)
        .end();
    harness.deploy(&caller.xml());
    create(&mut harness, "a").unwrap();
    assert_eq!(id_of_job(&mut harness, "work"), "a");
}

fn message(harness: &mut Harness, name: &str, business_id: &str) -> ResponseResult {
    let message = values::Message {
        name: name.to_owned(),
        correlation_key: "k".to_owned(),
        business_id: business_id.to_owned(),
        time_to_live: 1_000,
        ..Default::default()
    };
    harness.ask(Command::new(Key::NONE, MessageIntent::Publish, message))
}

fn waiting() -> Harness {
    let xml = ProcessBuilder::new("p")
        .start()
        .message_catch("catch", "m", "=\"k\"")
        .end()
        .xml();
    Harness::with(&xml)
}

#[test]
fn message_with_a_business_id_reaches_only_its_instance() {
    let mut harness = waiting();
    let other = create(&mut harness, "a").unwrap();
    let own = create(&mut harness, "b").unwrap();
    let nameless = create(&mut harness, "").unwrap();
    message(&mut harness, "m", "b").unwrap();
    let ended = |harness: &Harness| -> Vec<Key> {
        let completed = harness.events(ProcessInstanceIntent::ElementCompleted);
        let processes = completed.into_iter().filter(|record| {
            matches!(&record.value, RecordValue::ProcessInstance(value) if value.element_id == "p")
        });
        processes.map(|record| record.key).collect()
    };
    assert_eq!(ended(&harness), [own]);
    message(&mut harness, "m", "").unwrap();
    message(&mut harness, "m", "").unwrap();
    assert_eq!(ended(&harness), [own, other, nameless]);
    harness.advance(1_000);
    harness.assert_clean();
}

#[test]
fn buffered_message_waits_for_its_business_id() {
    let mut harness = waiting();
    message(&mut harness, "m", "b").unwrap();
    create(&mut harness, "a").unwrap();
    assert!(!harness.happened("p COMPLETED"));
    create(&mut harness, "b").unwrap();
    assert_eq!(harness.count("p COMPLETED"), 1);
    message(&mut harness, "m", "a").unwrap();
    assert_eq!(harness.count("p COMPLETED"), 2);
}

fn started_by_message() -> String {
    ProcessBuilder::new("p")
        .message_start("begin", "go")
        .service_task("task", "work")
        .end()
        .xml()
}

#[test]
fn instance_has_the_business_id_of_its_message() {
    let mut harness = Harness::with(&started_by_message());
    message(&mut harness, "go", "a").unwrap();
    assert_eq!(id_of_job(&mut harness, "work"), "a");
    let long = "x".repeat(257);
    let refused = message(&mut harness, "go", &long).unwrap_err();
    assert_eq!(refused.rejection_type, RejectionType::InvalidArgument);
}

#[test]
fn message_waits_until_its_unique_business_id_is_free() {
    let mut harness = Harness::with_unique_business_ids();
    harness.deploy(&started_by_message());
    let publish = |harness: &mut Harness, key: &str, ttl: i64| {
        let message = values::Message {
            name: "go".to_owned(),
            correlation_key: key.to_owned(),
            business_id: "a".to_owned(),
            time_to_live: ttl,
            ..Default::default()
        };
        let command = Command::new(Key::NONE, MessageIntent::Publish, message);
        harness.ask(command).unwrap();
    };
    for (key, ttl) in [("1", 0), ("2", 9_000), ("3", 100), ("4", 9_000)] {
        publish(&mut harness, key, ttl);
    }
    assert_eq!(harness.count("p ACTIVATED"), 1);
    harness.advance(100);
    for expected in 2..=3 {
        let job = harness.activate("work", 9);
        assert_eq!(job.len(), 1);
        harness.complete(job[0].0, "{}").unwrap();
        assert_eq!(harness.count("p ACTIVATED"), expected);
    }
    harness.work("work", "{}");
    assert_eq!(harness.count("p ACTIVATED"), 3, "the other one has expired");
    harness.advance(9_000);
    harness.assert_clean();
}
