//! Instances, definitions and rows that cannot be converted exactly, and are named in the report.

use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, RecordValue, values};
use skep_zeebe_import::Subject;
use skep_zeebe_import::testkit::{Element, Value, Zeebe, decode, encode};

use crate::events::{ALARM, SIGNAL, TIMER};
use crate::harness::{ON_1, Skep, convert, process, start, task, with_task};
use crate::scopes::{call_tree, compensating, half_joined, in_loop};
use crate::tasks::listeners;

/// A task with a job, and with a timer, a message and a signal on its boundary.
fn waiting(zeebe: &mut Zeebe) -> (Element, Element, i64) {
    let model = with_task().end().definitions(ALARM);
    let model = model.boundary("late", "task", TIMER).end();
    let model = model.boundary("alarm", "task", SIGNAL).end();
    let model = model.message_boundary("stop", "task", "stop", "=key");
    let root = start(zeebe, &model.end());
    let (element, job) = task(zeebe, root, "task");
    zeebe.timer(element, "late", 1_000, 1);
    zeebe.subscribe(element, "stop", ON_1, true);
    zeebe.await_signal(element, "alarm");
    (root, element, job)
}

/// Imports an instance beside a healthy one. Only the first is refused, for this reason.
fn assert_refused(minor: u32, reason: &str, build: impl FnOnce(&mut Zeebe) -> Element) {
    let mut zeebe = Zeebe::new(minor, 2);
    let healthy = start(&mut zeebe, &with_task().end());
    let (_, job) = task(&mut zeebe, healthy, "task");
    let root = build(&mut zeebe);
    let converted = convert(&zeebe).unwrap();
    let [refusal] = &converted.report.refusals[..] else {
        panic!("'{reason}': {:?}", converted.report.refusals);
    };
    assert!(refusal.reason.contains(reason), "'{reason}': {refusal:?}");
    assert_eq!(
        (refusal.subject, &refusal.keys[..]),
        (Subject::Instance, &[root.key][..])
    );
    assert_eq!(converted.report.totals.process_instances, 1);
    let mut skep = Skep::load(&zeebe, &converted);
    skep.complete(job, "{}");
    skep.assert_ended();
}

#[test]
fn instance_with_a_missing_or_unfinished_part_is_refused() {
    type Change = fn(&mut Zeebe, Element, i64);
    #[rustfmt::skip]
    let cases: [(&str, Change); 17] = [
        ("lacks its job", |z, _, job| { z.remove(16, job); z.remove(17, job) }),
        ("lacks its record or state", |z, _, job| z.remove(17, job)),
        ("lacks the timer of 'late'", |z, task, _| z.remove(12, task.key)),
        ("lacks the message subscription of 'stop'", |z, task, _| z.remove(75, task.key)),
        ("lacks the signal subscription of 'alarm'", |z, task, _| z.remove(78, task.key)),
        ("half open", |z, task, _| z.remove(27, task.key)),
        ("half open", |z, task, _| z.set(75, task.key, "state", "STATE_OPENING")),
        ("message in flight", |z, task, _| z.set(27, task.key, "correlating", true)),
        ("token on a sequence flow", |z, task, _| z.set(7, task.instance, "activeSequenceFlows", 1)),
        ("is banned", |z, task, _| z.mark(39, task.instance)),
        ("is being terminated", |z, task, _| z.set(7, task.instance, "elementRecord.state", "ELEMENT_TERMINATING")),
        ("is changing its state", |z, task, _| z.set_state(task, "COMPLETING")),
        ("triggered, but not handled", |z, task, _| z.trigger(task, "stop", "{}")),
        ("does not explain", |z, task, _| { z.timer(task, "other", 0, 1); }),
        ("without an incident", |z, _, job| z.set(17, job, "jobState", "FAILED")),
        ("the variable 'x'", |z, task, _| z.variable(task, "x", &Value::F64(f64::NAN))),
        ("the variable 'x'", |z, task, _| z.variable(task, "x", &Value::Binary(vec![1]))),
    ];
    for (reason, change) in cases {
        assert_refused(5, reason, |zeebe| {
            let (root, element, job) = waiting(zeebe);
            change(zeebe, element, job);
            root
        });
    }
}

#[test]
fn call_tree_is_refused_as_a_whole() {
    assert_refused(5, "'task' of 'leaf' lacks its job", |zeebe| {
        let (root, element, _) = call_tree(zeebe);
        zeebe.set(7, element.key, "jobKey", -1);
        root
    });
}

#[test]
fn join_that_is_about_to_fire_is_refused() {
    assert_refused(5, "about to pass the gateway 'join'", |zeebe| {
        let (root, _) = half_joined(zeebe, "parallelGateway");
        let model = crate::scopes::forked("parallelGateway");
        zeebe.token(root, "join", &crate::harness::flow(&model, "b", "join"));
        root
    });
}

#[test]
fn parallel_loop_that_is_still_starting_is_refused() {
    assert_refused(5, "has not started a repetition", |it| in_loop(it, false).0);
}

#[test]
fn running_compensation_is_refused() {
    assert_refused(5, "is compensating 'pay'", |zeebe| {
        let root = start(zeebe, &compensating());
        let activity = zeebe.completed(root, "pay");
        let subscription = zeebe.compensable(activity, "refund");
        let event = zeebe.enter(root, "INTERMEDIATE_THROW_EVENT", "undo");
        zeebe.compensate(&subscription, event);
        task(zeebe, root, "refund");
        root
    });
}

#[test]
fn user_task_that_waits_for_a_listener_is_refused() {
    assert_refused(8, "Let its task listeners finish", |zeebe| {
        let model = process().element("userTask", "review", "");
        let root = start(zeebe, &model.extension("<zeebe:userTask/>").end());
        let element = zeebe.enter(root, "USER_TASK", "review");
        let task = zeebe.user_task(element, -1);
        zeebe.set(80, task, "userTaskLifecycleState", "COMPLETING");
        root
    });
}

/// Zeebe opens the subscriptions of a scope when its start event completes, Skep before that.
#[test]
fn scope_whose_events_are_not_open_yet_is_refused() {
    for interrupts in [true, false] {
        assert_refused(6, "waits in its start event", |zeebe| {
            let model = process().extension(&listeners(&["end1"])).end();
            let model = model.event_sub_process("handler", "late", TIMER, interrupts);
            let root = start(zeebe, &model.end().leave());
            let event = zeebe.enter(root, "START_EVENT", "start");
            zeebe.listener(event, "END", 0, "end1");
            root
        });
    }
}

#[test]
fn element_that_has_subscribed_too_early_is_refused() {
    assert_refused(1, "Resolve its incident", |zeebe| {
        let root = start(
            zeebe,
            &with_task().end().boundary("late", "task", TIMER).end(),
        );
        let element = zeebe.enter(root, "SERVICE_TASK", "task");
        zeebe.timer(element, "late", 1_000, 1);
        zeebe.incident(element, "ACTIVATING", "EXTRACT_VALUE_ERROR");
        root
    });
}

#[test]
fn lost_start_events_are_named_by_their_indexes() {
    let mut zeebe = Zeebe::new(5, 1);
    let model = process().end().message_start("order", "order").end();
    let process = zeebe.deploy(
        "p",
        &model.timer_start("tick", "timeCycle", "R/PT1M").end().xml(),
    );
    zeebe.message_start(process, "order");
    zeebe.start_timer(process, "tick", 0, -1);
    zeebe.states[0].retain(|key, _| ![12, 72].contains(&key[7]));
    let orphans = convert(&zeebe).unwrap().report.orphans;
    let found = Vec::from_iter(orphans.iter().map(|it| (it.table, it.examples.len())));
    let starts = "MESSAGE_START_EVENT_SUBSCRIPTION_BY_KEY_AND_NAME";
    assert_eq!(found, [("TIMER_DUE_DATES", 1), (starts, 1)]);
}

#[test]
fn model_that_does_not_compile_is_refused_with_instances() {
    let mut zeebe = Zeebe::new(5, 2);
    let root = start(&mut zeebe, &with_task().element("complexGateway", "x", ""));
    task(&mut zeebe, root, "task");
    let report = convert(&zeebe).unwrap().report;
    let refused = Vec::from_iter(report.refusals.iter().map(|it| (it.subject, it.keys[0])));
    let definition = (Subject::Definition, root.process.key);
    assert_eq!(refused, [definition, (Subject::Instance, root.key)]);
    assert_eq!((report.totals, report.orphans), Default::default());
}

#[test]
fn rows_of_a_lost_instance_are_named_as_orphans() {
    let mut zeebe = Zeebe::new(5, 2);
    let (root, _, job) = waiting(&mut zeebe);
    zeebe.remove(7, root.key);
    let report = convert(&zeebe).unwrap().report;
    let tables = Vec::from_iter(report.orphans.iter().map(|it| (it.partition, it.table)));
    let expected = [
        (1, "MESSAGE_SUBSCRIPTION_BY_KEY"),
        (2, "ELEMENT_INSTANCE_PARENT_CHILD"),
        (2, "ELEMENT_INSTANCE_KEY"),
        (2, "TIMERS"),
        (2, "JOBS"),
        (2, "JOB_STATES"),
        (2, "PROCESS_SUBSCRIPTION_BY_KEY"),
        (2, "SIGNAL_SUBSCRIPTION_BY_NAME_AND_KEY"),
    ];
    assert_eq!(tables, expected);
    assert_eq!(report.orphans[4].examples, [job.to_string()]);
}

fn reasons(zeebe: &Zeebe) -> Vec<String> {
    let refusals = convert(zeebe).unwrap().report.refusals;
    Vec::from_iter(refusals.into_iter().map(|it| it.reason))
}

#[test]
fn older_version_does_not_replace_a_refused_latest_one() {
    let mut zeebe = Zeebe::new(5, 2);
    let root = start(&mut zeebe, &with_task().end());
    let (_, job) = task(&mut zeebe, root, "task");
    zeebe.deploy("p", &with_task().element("complexGateway", "x", "").xml());
    let mut skep = Skep::load(&zeebe, &convert(&zeebe).unwrap());
    let latest = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        ..Default::default()
    };
    let create = Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, latest);
    skep.ask(1, create).unwrap_err();
    skep.complete(job, "{}");
    skep.assert_ended();
}

#[test]
fn partitions_that_lack_a_definition_are_named() {
    for (lacking, reason, versions) in [
        (1, "partition 2 lacks it", 1),
        (0, "partition 1 has deleted it", 0),
    ] {
        let mut zeebe = Zeebe::new(5, 2);
        zeebe.deploy("p", &with_task().end().xml());
        zeebe.states[lacking].retain(|key, _| key[7] != 58);
        let report = convert(&zeebe).unwrap().report;
        assert!(report.refusals[0].reason.starts_with(reason), "{report:?}");
        assert_eq!(report.totals.processes, versions);
    }
}

#[test]
fn closed_start_events_of_the_latest_version_are_named() {
    let mut zeebe = Zeebe::new(5, 1);
    let model = process().end().message_start("order", "order").end();
    let model = model.timer_start("tick", "timeCycle", "R/PT1M").end();
    let model = model.timer_start("twice", "timeCycle", "R2/PT1M").end();
    zeebe.deploy("p", &model.xml());
    let latest = zeebe.deploy("p", &model.xml());
    assert_eq!(reasons(&zeebe).len(), 2);
    zeebe.message_start(latest, "order");
    assert!(reasons(&zeebe)[0].contains("'tick' is not open on partition 1"));
    zeebe.start_timer(latest, "tick", 0, -1);
    assert_eq!(reasons(&zeebe), [""; 0]);
}

#[test]
fn endless_cycle_needs_its_timer() {
    assert_refused(5, "lacks the timer of 'remind'", |zeebe| {
        let model = with_task()
            .end()
            .timer_boundary("remind", "task", "timeCycle", "R/PT1H");
        let xml = model
            .end()
            .xml()
            .replace("attachedToRef", "cancelActivity=\"false\" attachedToRef");
        let process = zeebe.deploy("p", &xml);
        let root = zeebe.start(2, process);
        task(zeebe, root, "task");
        root
    });
}

#[test]
fn older_version_does_not_keep_the_tag_of_a_refused_one() {
    let mut zeebe = Zeebe::new(6, 1);
    let (valid, invalid) = (
        with_task().end(),
        with_task().element("complexGateway", "x", ""),
    );
    for (model, tag) in [(&valid, "other"), (&valid, "shared"), (&invalid, "shared")] {
        let key = zeebe.deploy("p", &model.xml()).key.to_be_bytes();
        let mut rows = zeebe.states[0].iter_mut();
        let (_, row) = rows
            .find(|it| it.0[7] == 58 && it.0.ends_with(&key))
            .unwrap();
        let Some(Value::Map(mut fields)) = decode(row) else {
            panic!("a definition is a map");
        };
        fields.retain(|(name, _)| name.as_str() != Some("versionTag"));
        fields.push(("versionTag".into(), tag.into()));
        *row = encode(&Value::Map(fields));
    }
    let records = Skep::load(&zeebe, &convert(&zeebe).unwrap()).inventory();
    let tags = records.into_iter().filter_map(|it| match it.value {
        RecordValue::Process(process) => Some(process.version_tag),
        _ => None,
    });
    assert_eq!(Vec::from_iter(tags), ["other", ""]);
}
