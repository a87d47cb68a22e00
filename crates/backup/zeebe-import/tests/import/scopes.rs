//! Joins, multi-instance activities, call trees and compensation.

use skep_bpmn::builder::ProcessBuilder;
use skep_zeebe_import::testkit::{Element, Zeebe};

use crate::harness::{Drive, Skep, flow, process, start, task, with_task};

/// The tasks `a` and `b` between the gateways `fork` and `join`.
pub fn forked(gateway: &str) -> ProcessBuilder {
    let mut model = process().element(gateway, "fork", "");
    for id in ["a", "b"] {
        model = model.move_to("fork");
        if gateway == "inclusiveGateway" {
            model = model.condition("=true");
        }
        model = model.service_task(id, id);
    }
    let model = model.element(gateway, "join", "").end();
    model.move_to("a").connect_to("join")
}

/// `a` has arrived at the join, and `b` has a job.
pub fn half_joined(zeebe: &mut Zeebe, gateway: &str) -> (Element, i64) {
    let model = forked(gateway);
    let root = start(zeebe, &model);
    zeebe.token(root, "join", &flow(&model, "a", "join"));
    (root, task(zeebe, root, "b").1)
}

fn joins_once(job: i64) -> impl FnOnce(&mut Skep) {
    move |skep| {
        skep.advance(0);
        assert_eq!(skep.completed("join"), 0);
        skep.complete(job, "{}");
        assert_eq!(["join", "p"].map(|it| skep.completed(it)), [1, 1]);
    }
}

const LOOP: &str = r#"inputCollection="=items" inputElement="item" outputCollection="results" outputElement="=result""#;

/// A loop over three items, of which the first is done. Returns its body and the next job.
pub fn in_loop(zeebe: &mut Zeebe, is_sequential: bool) -> (Element, Element, i64) {
    let root = start(
        zeebe,
        &with_task().multi_instance(is_sequential, LOOP).end(),
    );
    zeebe.variables(root, r#"{"items":[200,"ä",{"c":3}]}"#);
    let body = zeebe.enter(root, "MULTI_INSTANCE_BODY", "task");
    zeebe.variables(body, r#"{"results":[1,null,null]}"#);
    zeebe.repeated(body);
    (root, body, repeat(zeebe, body, r#""ä""#))
}

fn repeat(zeebe: &mut Zeebe, body: Element, item: &str) -> i64 {
    let repetition = zeebe.repeat(body, "SERVICE_TASK");
    zeebe.variables(repetition, &format!(r#"{{"item":{item},"result":null}}"#));
    zeebe.job(repetition)
}

fn parallel_loop(zeebe: &mut Zeebe, has_items: bool) -> Drive {
    let (root, body, second) = in_loop(zeebe, false);
    let third = repeat(zeebe, body, r#"{"c":3}"#);
    if has_items {
        zeebe.items(body, r#"[200,"ä",{"c":3}]"#);
    }
    Box::new(move |skep| {
        skep.complete(third, r#"{"result":3}"#);
        skep.complete(second, r#"{"result":2}"#);
        assert_eq!(skep.variable(root, "results"), "[1,2,3]");
    })
}

fn sequential_loop(zeebe: &mut Zeebe, has_items: bool) -> Drive {
    let (root, body, second) = in_loop(zeebe, true);
    if has_items {
        zeebe.items(body, r#"[200,"ä",{"c":3}]"#);
    }
    Box::new(move |skep| {
        skep.set_variables(root, r#"{"items":[0,0,"changed"]}"#);
        skep.complete(second, r#"{"result":2}"#);
        let seen = skep.work("task", r#"{"result":3}"#).1.variables;
        let item = if has_items {
            r#"{"c":3}"#
        } else {
            r#""changed""#
        };
        assert!(seen.contains(&format!(r#""item":{item}"#)), "{seen}");
        assert_eq!(skep.variable(root, "results"), "[1,2,3]");
    })
}

fn calling(id: &str, called: &str) -> ProcessBuilder {
    let element =
        format!(r#"<zeebe:calledElement processId="{called}" propagateAllChildVariables="true"/>"#);
    let model = ProcessBuilder::new(id).start();
    model
        .element("callActivity", "call", "")
        .extension(&element)
}

/// `p` calls `middle`, which calls `leaf`. Returns the root, and the task of `leaf` with its job.
pub fn call_tree(zeebe: &mut Zeebe) -> (Element, Element, i64) {
    let leaf = ProcessBuilder::new("leaf")
        .start()
        .service_task("task", "task")
        .end();
    let leaf = zeebe.deploy("leaf", &leaf.xml());
    let middle = zeebe.deploy("middle", &calling("middle", "leaf").end().xml());
    let model = calling("p", "middle")
        .end()
        .error_boundary("caught", "call", "code");
    let root = start(zeebe, &model.end());
    let innermost = [middle, leaf].into_iter().fold(root, |caller, called| {
        let activity = zeebe.enter(caller, "CALL_ACTIVITY", "call");
        zeebe.call(activity, called)
    });
    let (element, job) = task(zeebe, innermost, "task");
    (root, element, job)
}

/// `task` is followed by a throw event that compensates `scope`, `book` in it, and the loop `pay`.
pub fn compensating() -> ProcessBuilder {
    let model = process()
        .sub_process("scope")
        .start()
        .service_task("book", "book")
        .end();
    let model = model.compensated_by("book", "unbook", "unbook").leave();
    let model = model
        .service_task("pay", "pay")
        .multi_instance(false, r#"inputCollection="=[1,2]""#);
    let model = model.service_task("task", "task");
    let model = model.element(
        "intermediateThrowEvent",
        "undo",
        "<bpmn:compensateEventDefinition/>",
    );
    let model = model.end().compensated_by("scope", "unscope", "unscope");
    model.compensated_by("pay", "refund", "refund")
}

scenarios! {
    parallel_join_remembers_its_token in 1..=8, |z| {
        joins_once(half_joined(z, "parallelGateway").1)
    }

    inclusive_join_remembers_its_token in 6..=8, |z| {
        joins_once(half_joined(z, "inclusiveGateway").1)
    }

    join_of_a_modified_instance_remembers_its_token in 1..=8, |z| {
        let (root, job) = half_joined(z, "parallelGateway");
        // Zeebe counts a token less for an activated element, although no flow has led to it.
        z.add(root, "activeSequenceFlows", -1);
        joins_once(job)
    }

    join_remembers_two_tokens_of_one_flow in 1..=8, |z| {
        let (root, job) = half_joined(z, "parallelGateway");
        z.token(root, "join", &flow(&forked("parallelGateway"), "a", "join"));
        let (_, other) = task(z, root, "b");
        move |skep: &mut Skep| {
            [job, other]
                .into_iter()
                .for_each(|it| skep.complete(it, "{}"));
            assert_eq!(["join", "p"].map(|it| skep.completed(it)), [2, 1]);
        }
    }

    parallel_loop_collects_its_output in 1..=8, |z| { parallel_loop(z, false) }

    parallel_loop_with_stored_items_collects_its_output in 5..=8, |z| { parallel_loop(z, true) }

    sequential_loop_evaluates_its_collection_again in 1..=8, |z| { sequential_loop(z, false) }

    sequential_loop_keeps_its_stored_items in 5..=8, |z| { sequential_loop(z, true) }

    loop_starts_after_its_incident in 1..=8, |z| {
        let root = start(z, &with_task().multi_instance(true, LOOP).end());
        let body = z.enter(root, "MULTI_INSTANCE_BODY", "task");
        let incident = z.incident(body, "ACTIVATING", "EXTRACT_VALUE_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"items":[1]}"#);
            skep.resolve(incident);
            skep.work("task", r#"{"result":2}"#);
            assert_eq!(skep.variable(root, "results"), "[2]");
        }
    }

    boundary_event_interrupts_a_loop_of_sub_processes in 1..=8, |z| {
        let model = process()
            .sub_process("each")
            .start()
            .service_task("task", "task")
            .end()
            .leave();
        let model = model
            .multi_instance(false, r#"inputCollection="=[1,2]""#)
            .end();
        let root = start(
            z,
            &model
                .timer_boundary("late", "each", "timeDuration", "PT1H")
                .end(),
        );
        let body = z.enter(root, "MULTI_INSTANCE_BODY", "each");
        z.timer(body, "late", 1_000, 1);
        let scopes = [z.repeat(body, "SUB_PROCESS"), z.repeat(body, "SUB_PROCESS")];
        let jobs = scopes.map(|scope| task(z, scope, "task").1);
        move |skep: &mut Skep| {
            skep.complete(jobs[1], "{}");
            skep.advance(1_000);
            assert_eq!(["each", "late"].map(|it| skep.completed(it)), [1, 1]);
        }
    }

    result_returns_through_a_call_tree in 1..=8, |z| {
        let (root, _, job) = call_tree(z);
        move |skep: &mut Skep| {
            skep.complete(job, r#"{"x":1}"#);
            assert_eq!(skep.variable(root, "x"), "1");
        }
    }

    error_rises_through_a_call_tree in 1..=8, |z| {
        let (_, _, job) = call_tree(z);
        move |skep: &mut Skep| {
            let error = skep_protocol::values::Job {
                error_code: "code".into(),
                ..Default::default()
            };
            skep.tell(job, skep_protocol::JobIntent::ThrowError, error);
            assert_eq!(skep.completed("caught"), 1);
        }
    }

    cancellation_ends_a_call_tree in 1..=8, |z| {
        let (root, element, job) = call_tree(z);
        z.fail(element, job);
        move |skep: &mut Skep| skep.cancel(root)
    }

    call_activity_keeps_the_result_of_its_instance in 1..=8, |z| {
        let root = start(z, &calling("p", "leaf").output("=x + y", "sum").end());
        let activity = z.enter(root, "CALL_ACTIVITY", "call");
        let ended = z.next_key(2);
        z.set(7, activity.key, "calledChildInstanceKey", ended);
        z.variables(activity, r#"{"x":1}"#);
        if z.minor < 5 {
            z.trigger(activity, "call", r#"{"x":1}"#);
        }
        let incident = z.incident(activity, "COMPLETING", "IO_MAPPING_ERROR");
        move |skep: &mut Skep| {
            skep.set_variables(root, r#"{"y":2}"#);
            skep.resolve(incident);
            assert_eq!(skep.variable(root, "sum"), "3");
        }
    }

    activities_that_completed_in_zeebe_are_compensated in 5..=8, |z| {
        let root = start(z, &compensating());
        let scope = z.completed(root, "scope");
        let (book, pay) = (z.completed(scope, "book"), z.completed(root, "pay"));
        for (activity, handler) in [(book, "unbook"), (scope, "unscope"), (pay, "refund")] {
            z.compensable(activity, handler);
        }
        let (_, job) = task(z, root, "task");
        move |skep: &mut Skep| {
            skep.complete(job, "{}");
            for handler in ["refund", "unbook", "unscope"] {
                assert_eq!(skep.completed("undo"), 0);
                skep.work(handler, "{}");
            }
        }
    }
}
