//! Conditional events in process instances (32.1 to 32.6), and those that start them (32.7).

use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_engine::Input;
use skep_engine::tables::prefix;
use skep_protocol::values::{
    BpmnElementType, ConditionalEvaluation, ConditionalSubscription, Process, VariableDocument,
};
use skep_protocol::{
    Command, ConditionalEvaluationIntent, ConditionalSubscriptionIntent as Intent, JobIntent, Key,
    ProcessIntent, RecordType, RejectionType, ResponseResult, VariableDocumentIntent,
};

use crate::ad_hoc::tasks;
use crate::harness::Harness;
use crate::helpers::{answered, created, delete, latest, migrate, refusal, values_of};
use crate::migrate::prepared;

/// A task with a boundary event that waits until `x` is more than 10.
fn guarded(interrupting: bool, variable_events: &str) -> ProcessBuilder {
    ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end()
        .boundary("event", "task", &conditional("=x > 10", variable_events))
        .attribute("cancelActivity", &interrupting.to_string())
        .end_at("reacted")
}

fn set(harness: &mut Harness, scope: Key, variables: &str) {
    harness.set_variables(scope, variables, true).unwrap();
}

#[test]
fn a_condition_that_is_true_already_triggers_at_once() {
    let process = guarded(true, "").move_to("task").input("=20", "x");
    let (mut harness, _) = created(&process, r#"{"x":1}"#);
    assert!(harness.happened("p COMPLETED"), "{:?}", harness.trace());
    assert!(harness.happened("task TERMINATED") && harness.happened("reacted COMPLETED"));
    assert_eq!(harness.events(JobIntent::Created).len(), 1);
    assert_eq!(harness.events(JobIntent::Canceled).len(), 1);
    assert!(harness.activate("work", 1).is_empty());
    harness.assert_clean();
}

#[test]
fn a_change_of_a_variable_that_a_condition_reads_triggers() {
    let (mut harness, instance) = created(&guarded(true, ""), "{}");
    assert_eq!(harness.incidents().len(), 0, "a missing variable is none");
    for variables in [r#"{"y":20}"#, r#"{"x":"text"}"#, r#"{"x":10}"#] {
        set(&mut harness, instance, variables);
        assert!(!harness.happened("event ACTIVATING"));
    }
    set(&mut harness, instance, r#"{"x":11}"#);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_filter_heeds_only_new_or_only_changed_variables() {
    for (events, by_new, by_updated) in [
        ("create", 1, 1),
        ("update", 0, 1),
        ("create, update", 1, 2),
        ("", 1, 2),
    ] {
        let (mut harness, instance) = created(&guarded(false, events), "{}");
        set(&mut harness, instance, r#"{"x":11}"#);
        assert_eq!(harness.count("event COMPLETED"), by_new, "{events}");
        set(&mut harness, instance, r#"{"x":12}"#);
        assert_eq!(harness.count("event COMPLETED"), by_updated, "{events}");
    }
}

#[test]
fn a_condition_sees_scopes_around_it_and_no_siblings() {
    let process = ProcessBuilder::new("p")
        .start()
        .parallel_gateway("fork")
        .sub_process("sub")
        .start()
        .service_task("task", "work")
        .end()
        .boundary("event", "task", &conditional("=x > 10", ""))
        .end_at("reacted")
        .leave()
        .end()
        .move_to("fork")
        .service_task("sibling", "sibling")
        .end();
    let (mut harness, instance) = created(&process, "{}");
    let sibling = harness.key_of("sibling");
    set(&mut harness, sibling, r#"{"x":11}"#);
    assert!(!harness.happened("event ACTIVATING"));
    set(&mut harness, instance, r#"{"x":11}"#);
    assert!(harness.happened("reacted COMPLETED"));
    harness.work("sibling", "{}");
    harness.assert_clean();
}

#[test]
fn event_without_interruption_triggers_on_each_change() {
    let (mut harness, instance) = created(&guarded(false, ""), "{}");
    for (variables, count) in [
        (r#"{"x":11}"#, 1),
        (r#"{"x":11}"#, 1),
        (r#"{"x":12,"y":1}"#, 2),
        (r#"{"y":2}"#, 2),
        (r#"{"x":1}"#, 2),
        (r#"{"x":13}"#, 3),
    ] {
        set(&mut harness, instance, variables);
        assert_eq!(harness.count("event COMPLETED"), count, "{variables}");
    }
    harness.work("work", "{}");
    assert_eq!(harness.events(Intent::Deleted).len(), 1);
    harness.assert_clean();
}

#[test]
fn several_changes_of_a_command_trigger_once() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end()
        .boundary("event", "task", &conditional("=x + y > 10", ""))
        .non_interrupting()
        .end();
    let (mut harness, instance) = created(&process, r#"{"x":1}"#);
    set(&mut harness, instance, r#"{"x":6,"y":6}"#);
    assert_eq!(harness.count("event COMPLETED"), 1);
}

#[test]
fn result_of_an_activity_does_not_trigger_its_own_events() {
    for interrupting in [true, false] {
        let (mut harness, instance) = created(&guarded(interrupting, ""), "{}");
        harness.work("work", r#"{"x":11}"#);
        assert!(!harness.happened("event ACTIVATING"));
        assert!(harness.happened("task COMPLETED") && harness.happened("p COMPLETED"));
        let (kind, reason) = {
            let refused = harness.rejections()[0].rejection.clone().unwrap();
            (refused.rejection_type, refused.reason)
        };
        assert_eq!(kind, RejectionType::NotFound);
        assert!(reason.contains(&instance.0.to_string()) && reason.contains("'event'"));
        harness.assert_clean();
    }
}

#[test]
fn catch_events_gateways_and_event_sub_processes_wait() {
    let wait = conditional("=x > 10", "");
    let catch = ProcessBuilder::new("p")
        .start()
        .element("intermediateCatchEvent", "event", &wait)
        .end_at("reacted");
    let gateway = ProcessBuilder::new("p")
        .start()
        .element("eventBasedGateway", "gateway", "")
        .element("intermediateCatchEvent", "event", &wait)
        .end_at("reacted")
        .move_to("gateway")
        .element(
            "intermediateCatchEvent",
            "other",
            &conditional("=x > 20", ""),
        )
        .end();
    let inside = |interrupting| {
        ProcessBuilder::new("p")
            .start()
            .service_task("task", "work")
            .end()
            .event_sub_process("on", "event", &wait, interrupting)
            .end_at("reacted")
            .leave()
    };
    for (process, ends) in [
        (catch, true),
        (gateway, true),
        (inside(true), true),
        (inside(false), false),
    ] {
        // The condition becomes true before or after the instance waits for it.
        for at_once in [true, false] {
            let variables = if at_once { r#"{"x":12}"# } else { "{}" };
            let (mut harness, instance) = created(&process, variables);
            if !at_once {
                assert!(!harness.happened("event COMPLETED"));
                set(&mut harness, instance, r#"{"x":12}"#);
            }
            assert_eq!(harness.count("reacted COMPLETED"), 1);
            assert!(!harness.happened("other ACTIVATING"));
            if !ends {
                harness.work("work", "{}");
            }
            assert!(harness.happened("p COMPLETED"));
            harness.assert_clean();
        }
    }
}

#[test]
fn interruption_keeps_those_inside_from_being_triggered() {
    let process = ProcessBuilder::new("p")
        .start()
        .sub_process("sub")
        .start()
        .service_task("task", "work")
        .end()
        .boundary("inner", "task", &conditional("=x > 10", ""))
        .non_interrupting()
        .end()
        .leave()
        .end()
        .boundary("outer", "sub", &conditional("=x > 10", ""))
        .end();
    let (mut harness, instance) = created(&process, "{}");
    set(&mut harness, instance, r#"{"x":11}"#);
    assert_eq!(harness.count("outer COMPLETED"), 1);
    assert!(!harness.happened("inner ACTIVATING"));
    assert_eq!(harness.events(Intent::Triggered).len(), 1);
    harness.assert_clean();
}

#[test]
fn boundary_event_of_a_loop_belongs_to_all_of_it() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .multi_instance(
            false,
            r#"inputCollection="=[1,2,3]" outputCollection="out" outputElement="=n""#,
        )
        .end()
        .boundary(
            "event",
            "task",
            &conditional("=count(out[item != null]) > 1", ""),
        )
        .end();
    let (mut harness, _) = created(&process, "{}");
    assert_eq!(harness.events(Intent::Created).len(), 1);
    let jobs = harness.activate("work", 3);
    set(
        &mut harness,
        Key(jobs[2].1.element_instance_key),
        r#"{"out":[1,2,3]}"#,
    );
    harness.complete(jobs[0].0, r#"{"n":1}"#).unwrap();
    assert!(!harness.happened("event ACTIVATING"));
    harness.complete(jobs[1].0, r#"{"n":2}"#).unwrap();
    assert!(harness.happened("event COMPLETED") && harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn condition_ends_an_ad_hoc_sub_process_by_its_results() {
    let attributes = r#"activeElementsCollection="=elements" outputCollection="results" outputElement="=result""#;
    let process = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", attributes);
    let process = tasks(process)
        .leave()
        .end()
        .boundary("enough", "desk", &conditional("=count(results) > 1", ""))
        .end();
    let (mut harness, _) = created(&process, r#"{"elements":["a","b","c"]}"#);
    harness.work("a", r#"{"result":1}"#);
    assert!(!harness.happened("enough ACTIVATING"));
    harness.work("b", r#"{"result":2}"#);
    assert!(harness.happened("enough COMPLETED") && harness.happened("c TERMINATED"));
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn records_have_the_condition_and_who_waits() {
    let (harness, instance) = created(&guarded(false, "update"), "{}");
    let opened: Vec<ConditionalSubscription> = values_of(&harness, Intent::Created);
    let expected = ConditionalSubscription {
        element_instance_key: harness.key_of("task").0,
        process_instance_key: instance.0,
        process_definition_key: latest(&harness).0,
        bpmn_process_id: "p".to_owned(),
        catch_event_id: "event".to_owned(),
        condition: "=x > 10".to_owned(),
        variable_names: vec!["x".to_owned()],
        variable_events: vec!["update".to_owned()],
        interrupting: false,
        element_type: BpmnElementType::ServiceTask.into(),
        changes: Vec::new(),
        reached: 0,
        exceeds_limit: false,
    };
    assert_eq!(opened, [expected]);
}

#[test]
fn migrated_event_waits_for_the_condition_of_the_target() {
    let process = |id: &str, event: &str, condition: &str| {
        ProcessBuilder::new(id)
            .start()
            .element("intermediateCatchEvent", event, &conditional(condition, ""))
            .end()
            .event_sub_process("on", "start", &conditional("=z > 10", ""), false)
            .end()
            .leave()
            .xml()
    };
    let from = process("p", "a", "=x > 10");
    let to = process("q", "b", "=y > 10");
    let (mut harness, instance, target) = prepared(&from, &to, "{}");
    migrate(&mut harness, instance, target, &[("a", "b")]).unwrap();
    let migrated: Vec<ConditionalSubscription> = values_of(&harness, Intent::Migrated);
    assert_eq!(migrated.len(), 1);
    assert_eq!(migrated[0].condition, "=y > 10");
    assert_eq!(migrated[0].catch_event_id, "b");
    assert_eq!(harness.events(Intent::Deleted).len(), 1);
    assert_eq!(harness.events(Intent::Created).len(), 3);
    set(&mut harness, instance, r#"{"x":11}"#);
    assert!(!harness.happened("q COMPLETED"));
    set(&mut harness, instance, r#"{"y":11}"#);
    assert!(harness.happened("q COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_change_reaches_hundreds_some_at_a_time() {
    let process = ProcessBuilder::new("p")
        .start()
        .sub_process("each")
        .start()
        .element(
            "intermediateCatchEvent",
            "event",
            &conditional("=x > 10", ""),
        )
        .end()
        .leave()
        .multi_instance(false, r#"inputCollection="=for i in 1..250 return i""#)
        .end();
    let mut harness = Harness::new();
    harness.checks = false;
    harness.deploy(&process.xml());
    let instance = harness.create("p", "{}");
    let document = VariableDocument {
        scope_key: instance.0,
        variables: r#"{"x":11}"#.to_owned(),
        local: true,
    };
    harness.process(Input::Client {
        command: Command::new(Key::NONE, VariableDocumentIntent::Update, document),
        request: None,
    });
    let reached = harness.events(Intent::Triggered).len();
    assert!(reached > 0 && reached < 250, "{reached}");
    harness.settle();
    assert_eq!(harness.count("event COMPLETED"), 250);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn slow_conditions_do_not_hold_up_a_partition_together() {
    // Each takes too many steps, and so is undecided.
    let slow = conditional("=count(for i in 1..x return i) = 1", "");
    let process = ProcessBuilder::new("p")
        .start()
        .sub_process("each")
        .start()
        .element("intermediateCatchEvent", "event", &slow)
        .end()
        .leave()
        .multi_instance(false, r#"inputCollection="=for i in 1..4 return i""#)
        .end();
    let (mut harness, instance) = created(&process, r#"{"x":0}"#);
    set(&mut harness, instance, r#"{"x":100000000}"#);
    let commands = harness.records.iter().filter(|record| {
        record.record_type == RecordType::Command && record.intent == Intent::Trigger.into()
    });
    assert_eq!(commands.count(), 3, "one after the other");
    assert!(!harness.happened("event COMPLETED"));
    set(&mut harness, instance, r#"{"x":1}"#);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_process_without_conditions_has_no_entries_for_them() {
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end();
    let (mut harness, instance) = created(&process, r#"{"x":1}"#);
    set(&mut harness, instance, r#"{"x":11}"#);
    let tables = prefix::CONDITIONAL_SUBSCRIPTIONS..=prefix::CONDITIONAL_SUBSCRIPTIONS;
    assert!(harness.content(tables).is_empty());
    let tables = prefix::CONDITIONS_BY_VARIABLE..=prefix::CONDITIONAL_START_EVENTS;
    assert!(harness.content(tables).is_empty());
}

/// A process with these conditions at its start events.
fn started_if(id: &str, conditions: &[&str]) -> String {
    let mut process = ProcessBuilder::new(id);
    for (index, condition) in conditions.iter().enumerate() {
        let start = format!("start-{index}");
        process = process
            .without_source()
            .element("startEvent", &start, &conditional(condition, ""))
            .service_task(&format!("task-{index}"), "work")
            .end_at(&format!("end-{index}"));
    }
    process.xml()
}

fn evaluate(harness: &mut Harness, definition: Key, variables: &str) -> ResponseResult {
    let asked = ConditionalEvaluation {
        process_definition_key: definition.0,
        variables: variables.to_owned(),
        started: Vec::new(),
    };
    let intent = ConditionalEvaluationIntent::Evaluate;
    harness.ask(Command::new(Key::NONE, intent, asked))
}

fn started(answer: ResponseResult) -> Vec<i64> {
    let answer: ConditionalEvaluation = answered(answer);
    let started = answer.started.iter();
    started.map(|one| one.process_definition_key).collect()
}

#[test]
fn each_start_event_with_a_true_condition_starts_an_instance() {
    let mut harness = Harness::with(&started_if("a", &["=x > 1", "=x > 2", "=x > 3"]));
    let a = latest(&harness).0;
    harness.deploy(&started_if("b", &["=x > 1 and y"]));
    let b = latest(&harness).0;
    assert_eq!(harness.events(Intent::Created).len(), 4);
    let answer = evaluate(&mut harness, Key::NONE, r#"{"x":3,"y":true}"#);
    assert_eq!(started(answer), [a, a, b]);
    let jobs = harness.activate("work", 10);
    assert_eq!(jobs.len(), 3);
    assert!(
        jobs.iter()
            .all(|(_, job)| job.variables == r#"{"x":3,"y":true}"#)
    );
    for (job, _) in jobs {
        harness.complete(job, "{}").unwrap();
    }
    harness.assert_clean();
}

#[test]
fn conditions_that_are_not_true_start_nothing() {
    let mut harness = Harness::with(&started_if("a", &["=x > 1"]));
    for variables in [r#"{"x":1}"#, r#"{"x":"text"}"#, r#"{"y":2}"#] {
        let answer = evaluate(&mut harness, Key::NONE, variables);
        assert_eq!(started(answer), Vec::<i64>::new());
    }
    let evaluated = harness.events(ConditionalEvaluationIntent::Evaluated);
    assert_eq!(evaluated.len(), 3);
}

#[test]
fn latest_version_counts_unless_a_definition_is_named() {
    let mut harness = Harness::with(&started_if("a", &["=x > 1"]));
    let former = latest(&harness);
    harness.deploy(&started_if("a", &["=x > 10"]));
    let now = latest(&harness);
    assert_eq!(harness.events(Intent::Deleted).len(), 1);
    assert!(started(evaluate(&mut harness, Key::NONE, r#"{"x":5}"#)).is_empty());
    assert_eq!(
        started(evaluate(&mut harness, Key::NONE, r#"{"x":11}"#)),
        [now.0]
    );
    assert_eq!(
        started(evaluate(&mut harness, former, r#"{"x":5}"#)),
        [former.0]
    );
    let (kind, _) = refusal(evaluate(&mut harness, Key(4711), "{}"));
    assert_eq!(kind, RejectionType::NotFound);
    let (kind, _) = refusal(evaluate(&mut harness, Key::NONE, "[]"));
    assert_eq!(kind, RejectionType::InvalidArgument);
}

#[test]
fn former_version_takes_over_when_the_latest_is_deleted() {
    let mut harness = Harness::with(&started_if("a", &["=x > 1"]));
    harness.deploy(&started_if("a", &["=x > 10"]));
    let now = latest(&harness);
    delete(&mut harness, now).unwrap();
    let versions: Vec<Process> = values_of(&harness, ProcessIntent::Created);
    let former = versions[0].process_definition_key;
    let answer = evaluate(&mut harness, Key::NONE, r#"{"x":5}"#);
    assert_eq!(started(answer), [former]);
}

#[test]
fn condition_beyond_a_limit_is_an_incident_while_it_waits() {
    let process = guarded(true, "")
        .boundary("other", "task", &conditional("=true", ""))
        .attribute("cancelActivity", "false")
        .end_at("once");
    for ending in ["complete", "trigger", "cancel"] {
        let (mut harness, instance) = created(&process, r#"{"x":1e7000}"#);
        let (key, incident) = harness.incidents()[0].clone();
        assert!(incident.error_message.contains("out of range"));
        harness.resolve(key).unwrap();
        assert_ne!(harness.incidents().last().unwrap().0, key);
        assert_eq!(harness.count("once COMPLETED"), 1);
        match ending {
            "complete" => harness.work("work", "{}"),
            "trigger" => set(&mut harness, instance, r#"{"x":11}"#),
            _ => drop(harness.cancel(instance).unwrap()),
        }
        assert_eq!(
            harness
                .events(skep_protocol::IncidentIntent::Resolved)
                .len(),
            2,
            "{ending}"
        );
        harness.assert_clean();
    }
}

#[test]
fn start_condition_beyond_a_limit_rejects_the_request() {
    let mut harness = Harness::by_rules(skep_engine::Rules {
        expression_steps_max: 100,
        ..Default::default()
    });
    harness.deploy(&started_if("a", &["=every i in 1..x satisfies true"]));
    for (variables, named) in [
        (r#"{"x":100}"#, "camunda.expression.maxSteps"),
        (r#"{"x":1e7000}"#, "Variable 'x'"),
    ] {
        let (_, reason) = refusal(evaluate(&mut harness, Key::NONE, variables));
        assert!(reason.contains(named), "{reason}");
    }
    assert_eq!(
        started(evaluate(
            &mut harness,
            Key::NONE,
            r#"{"x":1,"unread":1e7000}"#
        ))
        .len(),
        1
    );
}

#[test]
fn incident_of_a_timer_cycle_ends_with_its_element() {
    let cycle = "<bpmn:timerEventDefinition><bpmn:timeCycle>=x</bpmn:timeCycle></bpmn:timerEventDefinition>";
    let process = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end()
        .boundary("event", "task", cycle)
        .attribute("cancelActivity", "false")
        .end_at("reacted");
    let (mut harness, instance) = created(&process, r#"{"x":"R/PT1S"}"#);
    set(&mut harness, instance, r#"{"x":1e7000}"#);
    harness.advance(1_000);
    assert_eq!(harness.incidents().len(), 1);
    harness.work("work", "{}");
    harness.assert_clean();
}
