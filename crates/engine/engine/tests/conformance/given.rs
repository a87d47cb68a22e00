//! What a client gives to a new process instance: tags, a business id, and an element after which it
//! is terminated.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{
    Command, JobIntent, Key, ProcessInstanceCreationIntent, ProcessInstanceIntent, RecordValue,
    RejectionType, ResponseResult, RuntimeInstructionIntent, UserTaskIntent, values,
};

use crate::harness::Harness;
use crate::helpers::values_of;

fn texts(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

pub fn create(harness: &mut Harness, value: values::ProcessInstanceCreation) -> ResponseResult {
    let value = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        ..value
    };
    let intent = ProcessInstanceCreationIntent::Create;
    harness.ask(Command::new(Key::NONE, intent, value))
}

fn tagged(tags: &[&str]) -> values::ProcessInstanceCreation {
    values::ProcessInstanceCreation {
        tags: texts(tags),
        ..Default::default()
    }
}

pub fn ending_after(element: &str) -> values::ProcessInstanceCreation {
    values::ProcessInstanceCreation {
        terminate_after: texts(&[element]),
        ..Default::default()
    }
}

#[test]
fn tags_and_business_id_are_in_all_records_of_an_instance() {
    let called = ProcessBuilder::new("called")
        .start()
        .service_task("task", "work")
        .end()
        .xml();
    let caller = ProcessBuilder::new("p")
        .start()
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .end()
        .xml();
    let mut harness = Harness::with(&called);
    harness.deploy(&caller);
    let given = values::ProcessInstanceCreation {
        business_id: "order-7".to_owned(),
        ..tagged(&["new", "eu:west", "new"])
    };
    let answer = create(&mut harness, given).unwrap();
    let RecordValue::ProcessInstanceCreation(created) = answer.value else {
        panic!("unexpected answer");
    };
    let expected = texts(&["new", "eu:west"]);
    assert_eq!(created.tags, expected);
    harness.work("work", "{}");
    for intent in [
        ProcessInstanceIntent::ElementActivating,
        ProcessInstanceIntent::ElementCompleted,
    ] {
        let elements: Vec<values::ProcessInstance> = values_of(&harness, intent);
        assert_eq!(elements.len(), 8);
        for element in elements {
            assert_eq!(element.tags, expected, "{element:?}");
            assert_eq!(element.business_id, "order-7");
        }
    }
    let jobs: Vec<values::Job> = values_of(&harness, JobIntent::Completed);
    assert_eq!(jobs[0].tags, expected);
    assert_eq!(jobs[0].business_id, "order-7");
    harness.assert_clean();
}

#[test]
fn user_tasks_have_the_tags_of_their_instance() {
    let xml = ProcessBuilder::new("p")
        .start()
        .element("userTask", "task", "")
        .extension("<zeebe:userTask/>")
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    create(&mut harness, tagged(&["vip"])).unwrap();
    let tasks: Vec<values::UserTask> = values_of(&harness, UserTaskIntent::Created);
    assert_eq!(tasks[0].tags, texts(&["vip"]));
}

#[test]
fn what_an_instance_cannot_be_given_is_refused() {
    let xml = ProcessBuilder::new("p").start().end().xml();
    let mut harness = Harness::with(&xml);
    let eleven: Vec<String> = (0..11).map(|number| format!("t{number}")).collect();
    let eleven: Vec<&str> = eleven.iter().map(String::as_str).collect();
    let long = "x".repeat(101);
    let long_id = values::ProcessInstanceCreation {
        business_id: "\u{e4}".repeat(257),
        ..Default::default()
    };
    for given in [
        tagged(&eleven),
        tagged(&["a b"]),
        tagged(&["1st"]),
        tagged(&[""]),
        tagged(&[&long]),
        long_id,
        ending_after("nowhere"),
        ending_after("p"),
        ending_after("start1"),
    ] {
        let refused = create(&mut harness, given.clone()).unwrap_err();
        let expected = RejectionType::InvalidArgument;
        assert_eq!(refused.rejection_type, expected, "{given:?}");
    }
    create(&mut harness, tagged(&eleven[..10])).unwrap();
    create(&mut harness, tagged(&[&long[..100]])).unwrap();
}

#[test]
fn an_instance_ends_after_the_element_that_its_client_names() {
    let xml = ProcessBuilder::new("p")
        .start()
        .service_task("one", "one")
        .service_task("two", "two")
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    create(&mut harness, ending_after("one")).unwrap();
    harness.work("one", "{}");
    assert!(harness.happened("one COMPLETED"));
    assert!(!harness.happened("two ACTIVATING"));
    assert!(harness.happened("p TERMINATED"));
    let interrupted = harness.events(RuntimeInstructionIntent::Interrupted);
    assert_eq!(interrupted.len(), 1);
    harness.assert_clean();
}

#[test]
fn an_interrupted_element_ends_its_instance_after_the_event() {
    let xml = ProcessBuilder::new("p")
        .start()
        .service_task("one", "one")
        .timer_boundary("late", "one", "timeDuration", "PT1M")
        .service_task("two", "two")
        .end()
        .xml();
    let mut harness = Harness::with(&xml);
    create(&mut harness, ending_after("one")).unwrap();
    harness.advance(60_000);
    assert!(harness.happened("one TERMINATED"));
    assert!(harness.happened("late ACTIVATED"));
    assert!(!harness.happened("two ACTIVATING"));
    assert!(harness.happened("p TERMINATED"));
    harness.assert_clean();
}

#[test]
fn the_last_element_can_be_of_any_kind_and_in_any_scope() {
    let builder = || ProcessBuilder::new("p").start();
    let processes = [
        builder().service_task("last", "work").end(),
        builder().end_at("last"),
        builder().exclusive_gateway("last").end(),
        builder()
            .service_task("last", "work")
            .multi_instance(false, r#"inputCollection="=[1,2]""#)
            .service_task("next", "next")
            .end(),
        builder()
            .sub_process("sub")
            .start_at("inner")
            .service_task("last", "work")
            .service_task("next", "next")
            .leave()
            .end(),
        builder()
            .parallel_gateway("fork")
            .service_task("last", "work")
            .end()
            .move_to("fork")
            .service_task("next", "next")
            .end_at("other"),
        builder().element("endEvent", "last", "<bpmn:terminateEventDefinition/>"),
    ];
    for (number, process) in processes.into_iter().enumerate() {
        let mut harness = Harness::with(&process.xml());
        create(&mut harness, ending_after("last")).unwrap();
        for (job, _) in harness.activate("work", 5) {
            harness.complete(job, "{}").unwrap();
        }
        assert!(harness.happened("last COMPLETED"), "process {number}");
        assert!(harness.happened("p TERMINATED"), "process {number}");
        let interrupted = harness.events(RuntimeInstructionIntent::Interrupted);
        assert_eq!(interrupted.len(), 1, "process {number}");
        assert!(harness.activate("next", 5).is_empty());
        harness.assert_clean();
    }
}
